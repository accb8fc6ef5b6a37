# shellcheck shell=bash
# make_own_network: gives a new network namespace the address 192.0.2.10, and a default route where nothing answers.
make_own_network() {
  ip link set lo up
  ip link add outside up type bridge
  ip address add 192.0.2.10/24 dev outside
  ip route add default dev outside
}
