#!/usr/bin/env bash
# A cluster of the released programs is upgraded while its containers serve requests; then two machines join it.
# usage: KUBUS_BIN=… released.sh DIR     where tests/release/released/build has built them
old=$(realpath "${1:?"usage: $0 DIR"}")/build
here=$(cd "$(dirname "$0")" && pwd)
source "$here/../lib.sh"
source "$here/lab.sh"
answers() { for _ in {1..20}; do on user curl -sS -m 2 "http://$1:30080/" || return; done; }

make_lan a b c user
on a "$old/bin/kubus" up --address 10.77.0.1 >/dev/null
on a "$old/bin/kubus" image import "$old/images/web.tar" >/dev/null
on a "$old/bin/kubus" apply -f "$old/../compose/examples/shop.yaml" >/dev/null
on a "$old/bin/kubus" rollout status deployment/shop >/dev/null
eventually 20 hello answers 10.77.0.1
# The new proxy starts from this copy, which the released one writes up to ten seconds after a change.
eventually 30 10.244.0.2 cat "$work/a/proxy/rules.nft"
before=$(web_servers a)
expect 3 wc -l <<<"$before"
start_load user http://10.77.0.1:30080/

say "the upgrade"
on a kubus upgrade
cmp "$bin/kubus-components" "/proc/$(cat "$work/a/run/supervisor.pid")/exe"
expect hello on a kubus exec deployment/shop -- cat /www/index.html
expect 3/3 on a "$old/bin/kubus" get deployment shop

say "two machines join, and reach the old Pods"
read -ra join < <(on a kubus token create)
for host in b c; do expect "$host is Ready" on $host "${join[@]}"; done
eventually 20 hello answers 10.77.0.2
diff <(echo "$before") <(web_servers a)

say "the Pods move there"
on a kubus image import "$old/images/web.tar" >/dev/null # the release didn't record its imports
on a kubus rollout restart deployment/shop >/dev/null
on a kubus rollout status deployment/shop --timeout 120 >/dev/null
web_servers b c | expect 3 wc -l
stop_load
expect ", 0 failed" echo "$verdict"
say "ok"
