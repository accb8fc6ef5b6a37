#!/usr/bin/env bash
# In a new cluster, an application of one replica outlives its machine. The Pods of a removed machine stay out of their Services, and a
# shutdown isn't taken for a death.
[[ $EUID == 0 ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
source "$here/solo.sh"
source "$here/web.sh"

start_workers b c
start_web a b c
start_solo solo b 30081
expect "service/solo -n default would have no backends for about 10 seconds" on a sh -c "kubus plan lose b || true"

say "b loses power while no other machine takes Pods"
for host in a c; do on a kubus cordon $host >/dev/null; done
kill_host b eth0 lan
eventually 30 "its replacement fits on no node" on a sh -c "kubus why deployment/solo | tr -s ' \\n' ' '"
lacks Terminating on a kubus get pods -l app=solo
on a kubus uncordon c >/dev/null
eventually 40 "from c" ask_solo 30081
eventually 10 Terminating on a kubus get pods -l app=solo

say "b is removed"
on a kubus node remove b --lost >/dev/null
until=$((SECONDS + 2))
while ((SECONDS <= until)); do
  equal "[a c]" in_service a
  pause 0.2
done
on a kubus delete pods --field-selector spec.nodeName=b --force --grace-period 0 >/dev/null

say "c reboots, and no probe sees its closed port"
on c nft 'table inet wall { chain input { type filter hook input priority 0; tcp dport 10250 drop; }; }'
on c kubus down >/dev/null
kill_host c eth0 lan
eventually 15 MachineStopped on a kubus describe node c
boot_worker c
eventually 60 "from c" ask_solo 30081

say "c stays off after a power cut in which the controllers have ended too"
on a kubus uncordon a >/dev/null
on a kubus down --force >/dev/null
kill_host c eth0 lan
on a kubus up --schedulable >/dev/null
eventually 90 "from a" ask_solo 30081
boot_worker c
