#!/usr/bin/env bash
# `kubus upgrade` replaces the programs of three machines while their containers serve requests.
[[ $EUID == 0 ]] || exit 77
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"

make_lan a b c user
install_on a 7.5.0
install_on b 7.2.0
on a kubus up --address 10.77.0.1 --schedulable >/dev/null
read -ra join < <(on a kubus token create)
on b "${join[@]}" >/dev/null

say "machines can be four releases behind"
install_on c 7.0.0
refuse "7.0.0 is more than four releases behind the control plane's 7.5.0" on c "${join[@]}"
install_on c 7.1.0
on c "${join[@]}" >/dev/null
refuse "is a node of the cluster" on b kubus upgrade
install_on a 7.6.0
refuse "nothing was changed, because of node c" on a kubus upgrade

for host in a b c; do on $host kubus image import "$bin/../images/web.tar" >/dev/null; done
on a kubus apply -f "$here/../../../compose/examples/shop.yaml" >/dev/null
on a kubus rollout status deployment/shop >/dev/null
eventually 20 hello on user curl -sS -m 2 http://10.77.0.2:30080/
before=$(web_servers a b c)
expect 3 wc -l <<<"$before"
start_load user http://10.77.0.2:30080/

say "it stops at a machine whose new programs fail, which returns to its old ones"
install_on a 7.5.1
# This release starts the first machine, but only stops the others.
mv "$work/a.kubus/bin/kubus" "$work/a.kubus/bin/kubus-cli"
cat >"$work/a.kubus/bin/kubus" <<'SH'
#!/bin/sh
[ "$(hostname)" = a ] && exec "$0-cli" "$@"
kill "$(cat "$KUBUS_STATE/run/supervisor.pid")"
exit 1
SH
chmod +x "$work/a.kubus/bin/kubus"
refuse "no machine has joined as d" on a kubus upgrade d
refuse "stopped at node b" on a kubus upgrade
expect "runs its previous programs again" cat "$work/b/logs/upgrade.log"
expect 7.2.0 on b kubus --version
expect 7.1.0 on c kubus --version

say "all machines"
install_on a 7.5.2
expect "would be upgraded from 7.1.0" on a kubus upgrade --dry-run
on a kubus upgrade
for host in a b c; do
  cmp "$work/a.kubus/bin/kubus-components" "/proc/$(cat "$work/$host/run/supervisor.pid")/exe"
  expect 7.5.2 on $host kubus --version
done
on a kubus upgrade | expect 3 grep -c "up to date"
stop_load
expect ", 0 failed" echo "$verdict"
diff <(echo "$before") <(web_servers a b c)

say "agents that are newer than the control plane don't start"
install_on c 7.6.0
refuse "7.6.0 is newer than the control plane's 7.5.2" on c kubus up --restart
eventually_gone 20 on c kubus status
say "ok"
