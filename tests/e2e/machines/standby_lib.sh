# shellcheck shell=bash disable=SC2154
# A control plane on a, and a database on b whose claim has a standby on c. Source it after lab.sh.
declare -A address=([b]=10.77.0.2 [c]=10.77.0.3)
admin() { on a kubus "$@"; }
standby() { admin get volumestandby data -o 'jsonpath={.spec.source} {.spec.nodeName} {.status.phase} {.status.message}'; }
rows() { admin exec deployment/db -- cat /data/rows | xargs; }
write() { eventually 90 "$1" admin exec deployment/db -- sh -c "echo $1 | busybox tee -a /data/rows"; }
# has_rows TEXT: once the database runs, it has exactly these rows.
has_rows() {
  eventually 90 first rows
  equal "$1" rows
}
# release VERSION: a command that takes a snapshot first.
release() {
  echo "{name: default, volumes: {data: {x-kubus-size: 16m, x-kubus-standby: true}}, services: {db: {image: 'kubus.local/web:1', init: true,
    environment: {VERSION: '$1'}, command: [-c, 'echo start >>/data/starts; exec sleep 1000'], volumes: ['data:/data']}}}" >"$work/compose.yaml"
  admin compose -f "$work/compose.yaml" up --timeout 90 >/dev/null
}
start_pair() {
  [[ -d $lab ]] || make_lan a b c
  admin up --address 10.77.0.1 >/dev/null
  read -ra join < <(admin token create)
  on b "${join[@]}" --pool 256Mi >/dev/null
  admin image import "$bin/../images/web.tar" >/dev/null
  release 1
  write first
  volume=$(volume_of data)
  on c "${join[@]}" --pool 256Mi >/dev/null
  eventually 90 "b c Current" standby
}

# These take the name of a machine.
copies() { on "$1" sh -c "cat $work/$1/kubelet/pool/standby/$volume/*/rows"; }
starts() { on "$1" grep -c start "$work/$1/kubelet/pool/volumes/$volume/starts"; }
# rows_aside HOST: those of its newest set-aside snapshot.
rows_aside() {
  local id
  id=$(admin get localsnapshots -o json | jq -er --arg node "$1" '.items | sort_by(.metadata.creationTimestamp) |
    map(select(.spec.reason == "SetAside" and .spec.nodeName == $node and .status.phase == "Ready")) | last | .spec.id') &&
    on "$1" cat "$work/$1/kubelet/pool/snapshots/$id/$volume/rows" | xargs
}
power_cut() {
  kill_host "$1" eth0 lan
  eventually 60 0 devices "$work/$1/kubelet/pool.img"
}
shut_down() {
  on "$1" kubus down --move-timeout 0 >/dev/null
  power_cut "$1"
}
# boot HOST [ADDRESS…]: it can't reach these addresses.
boot() {
  local silent
  make_host "$1"
  connect "$1" eth0 lan "${address[$1]}/24"
  for silent in "${@:2}"; do on "$1" ip route add unreachable "$silent"; done
  on "$1" kubus up --wait 0 >/dev/null
}
# take_image HOST: reboots it.
take_image() {
  shut_down "$1"
  rm -rf "$work/image"
  cp -a --sparse=never "$work/$1/kubelet" "$work/image"
  boot "$1"
}
# restore_image HOST disk|pool|state: leaves it switched off.
restore_image() {
  local kubelet=$work/$1/kubelet
  shut_down "$1"
  [[ $2 != state ]] || mv "$kubelet/pool.img" "$work/image"
  if [[ $2 == pool ]]; then
    mv "$work/image/pool.img" "$kubelet"
  else
    rm -rf "$kubelet"
    mv "$work/image" "$kubelet"
  fi
}
