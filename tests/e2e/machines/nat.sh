# shellcheck shell=bash disable=SC2154
# Routers with NAT, and captures of the network "lan". Source it after lab.sh and web.sh.

# make_nat ROUTER ADDRESS HOST…: these machines get 192.168.1.2, .3, … behind a router that has the address in "lan". It lets only answers
# in, and gives each connection a random port.
make_nat() {
  local router=$1 host number=1
  make_network "${router}net"
  make_host "$router"
  connect "$router" eth0 lan "$2/24"
  connect "$router" eth1 "${router}net" 192.168.1.1/24
  on "$router" sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'
  on "$router" nft -f - <<'RULES'
table ip router {
  chain hide { type nat hook postrouting priority 100; oifname eth0 masquerade fully-random; }
  chain closed { type filter hook prerouting priority 0; iifname eth0 ct state != { established, related } drop; }
}
RULES
  for host in "${@:3}"; do
    make_host "$host"
    connect "$host" eth0 "${router}net" "192.168.1.$((++number))/24"
    on "$host" ip route add default via 192.168.1.1
  done
}
# readdress HOST ADDRESS: replaces that of eth0.
readdress() {
  local gateway
  gateway=$(on "$1" ip route show default | cut -d ' ' -f 3)
  on "$1" ip -4 address flush dev eth0
  on "$1" ip address add "$2/24" dev eth0
  [[ -z $gateway ]] || on "$1" ip route add default via "$gateway"
}

start_capture() {
  rm -f "$work/capture.log"
  nsenter --net="$lab/lan.net" tcpdump -i switch -Z root -B 32768 -U -w "$work/capture" 2>"$work/capture.log" &
  capture_pid=$!
  eventually 20 "listening on" cat "$work/capture.log"
}
# stop_capture: first waits until a packet that "user" sends now is in the file, and with it all earlier ones.
stop_capture() {
  on user bash -c 'echo end-of-capture >/dev/udp/10.77.0.1/9'
  eventually 20 end-of-capture grep -ao end-of-capture "$work/capture"
  kill "$capture_pid"
  wait "$capture_pid" || true
}
# packets FILTER: a line for each such packet. captured FILTER: their number.
packets() { tcpdump -nr "$work/capture" "$1" 2>/dev/null; }
captured() { packets "$1" | wc -l; }
# in_capture TEXT…: those of the texts that it contains.
in_capture() { grep -aoF "${@/#/-e}" "$work/capture" | sort -u | xargs || true; }

# find_pods: sets $pod and $ip of the web servers, by machine.
declare -A pod ip
# shellcheck disable=SC2034
find_pods() {
  local host name address
  while read -r host name address; do pod[$host]=$name ip[$host]=$address; done < <(
    on a kubus get pods -l app=web -o json | jq -r '.items[] | "\(.spec.nodeName) \(.metadata.name) \(.status.podIP)"')
}
# ask HOST ADDRESS [PORT [FILE]]: what the machine's Pod gets there. The request contains "secret-text".
ask() {
  on a kubus exec "${pod[$1]}" -- sh -c "printf 'GET /${4:-index.html}?secret-text HTTP/1.0\r\n\r\n' | nc -w 2 $2 ${3:-8080}"
}
# fetch HOST ADDRESS:PORT: the same from the machine's own network.
fetch() { on "$1" curl -fsS -m 2 --noproxy '*' "http://$2/index.html?secret-text"; }
# all_reach HOST…: each machine's Pod reaches those of the others.
all_reach() {
  local from to
  for from; do
    for to; do [[ $from == "$to" ]] || eventually 60 "from $to" ask "$from" "${ip[$to]}"; done
  done
}
# tunnel HOST: the name of its WireGuard interface.
tunnel() { on "$1" ip -o link | grep -o 'wg-kb[0-9a-z]*' | head -n 1; }
# tunnel_process HOST: the id of its wireguard-go; nothing with the kernel's module.
tunnel_process() { processes_of "$1" | xargs -r ps -o pid=,stat=,comm= -p | awk '$2 !~ /Z/ && $3 == "wireguard-go" { print $1 }'; }
