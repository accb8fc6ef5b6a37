#!/usr/bin/env bash
# Users' backups in a replicated control plane whose first member has no destination: large files, cut transfers, a full destination,
# the priority of root's backups, and the loss of a member.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"
source "$(dirname "$0")/user_claims.sh"

make_lan a b c user
on a kubus up --address 10.77.0.1 --ingress off >/dev/null
on a kubus image import "$bin/../images/web.tar" >/dev/null
read -ra join < <(on a kubus token create --control-plane)
for host in b c; do on $host "${join[@]}" >/dev/null; done
make_shop
make_user ann edit shop
limit interval=0s
echo monday >"$volume/note"
truncate -s 300M "$volume/big"
mkdir "$work/small"
on c mount -t tmpfs -o size=20M small "$work/small"
on b kubus backup --to "$to" --define first >/dev/null 2>&1
on c kubus backup --to "$work/small" --define second >/dev/null 2>&1
eventually 30 "no backups" as ann backups
expect "saved user-" as ann backup data

say "a large file needs little memory"
worker() { pgrep -f "keep-user-backups --state $work/b shop/"; }
peak_mib() { awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/$1/status"; }
as ann fetch data big --to - | {
  head -c 250M
  for pid in $(pgrep -f "keep-user-backups --state $work/b") $(processes_of user); do peak_mib "$pid"; done >"$work/peaks"
  cat
} | cmp - "$volume/big"
say "peaks in MiB: $(xargs <"$work/peaks")"
is_sanitized || equal "" awk '$1 > 100' "$work/peaks"

say "a cut transfer fails"
cut_fetch() { as ann fetch data big --to - | { head -c 1M && kill -9 "$(worker)" && cat; } >/dev/null; }
refuse "was cut" cut_fetch

say "a user's backup gives way to root's"
truncate -s 1T "$volume/huge"
refuse "given way" as ann backup data &
slow=$!
reads_huge() { for pid in $(processes_of a); do ls -l "/proc/$pid/fd" 2>/dev/null || true; done; }
eventually 60 /huge reads_huge
rm "$volume/huge" "$volume/big"
expect "saved $to" on b kubus backup --volumes --to "$to" --keep 1
wait $slow
equal 2 count '*'

say "a backup ends with its command, and the next one deletes its remains"
truncate -s 1T "$volume/huge"
refuse interrupted as ann backup data &
slow=$!
eventually 60 /huge reads_huge
kill "$(processes_of user)"
wait $slow
rm "$volume/huge"
eventually_gone 30 test -e "$volume/frozen"
equal 3 count '*'
expect "saved user-" as ann backup data
equal 4 count '*'

say "a backup from which root restores stays"
oldest=("$to"/users/shop_*/*.volumes)
refuse "in use" on b kubus restore "${oldest[0]%.volumes}" --claim data -n shop --replace
limit interval=0s,keep=1
expect "deleted user-" as ann backup data
[[ -e ${oldest[0]} ]]

say "another member takes over, and keeps room for root's backups"
on b kubus down --force >/dev/null
head -c 18M /dev/urandom >"$volume/random"
refuse "free space is for the cluster's backups" as ann backup data
rm "$volume/random"
expect "the machine b has backups, but doesn't answer" as ann backup data
expect monday on a kubus volume fetch data note --to - -n shop
say passed
