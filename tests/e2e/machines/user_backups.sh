#!/usr/bin/env bash
# From a laptop, the role edit saves a claim, lists its backups and files, and fetches a file. Nobody else gets them.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"
source "$(dirname "$0")/user_claims.sh"

make_lan a user
on a kubus up --address 10.77.0.1 --audit-access on --ingress off >/dev/null
on a kubus image import "$bin/../images/web.tar" >/dev/null
make_shop
make_user ann edit shop
make_user vic view shop
make_user bob edit default
mkdir "$volume/sub dir"
head -c 9M /dev/urandom >"$volume/sub dir/big"
ln -s "sub dir/big" "$volume/link"
echo monday >"$volume/note"

say "users read scheduled backups, once root has defined a destination"
refuse "root must run" as ann backup data
on a kubus backup --volumes --to "$to" --every 6h --keep 1 >/dev/null
scheduled=$(basename "$to"/*.kubus .kubus)
eventually 20 "$scheduled" as ann backups
as ann files data -R >"$work/files"
expect "sub dir/big" grep 9437184 "$work/files"
as ann fetch data "/sub dir/big" --to "$work"
cmp "$work/big" "$volume/sub dir/big"
expect "sub dir/big" on a kubus audit --access --kind pvc
refuse exists as ann fetch data note --to "$work/big"
refuse "is a symlink" as ann fetch data link --to "$work"
refuse "within the claim" as ann fetch data ../note --to -
refuse persistentvolumeclaims/backups as vic fetch data note --to -
refuse persistentvolumeclaims/backups as bob backups -n shop
equal "no backups" as bob backups
refuse "kubus volume backups -n shop" as ann backups dta
refuse "kubus volume restore CLAIM" on user kubus restore "$scheduled" --claim data
refuse "--volumes --to $to" on a kubus backup --volumes

say "their own backups are limited in rate, size and number, and leave root's alone"
state_of_root() { find "$to" "$work/a/backup-ledger.json" -path "$to/users" -prune -o -type f -exec sha256sum {} + | sort; }
state_of_root >"$work/before"
refuse "no such claim" as ann backup typo
on a kubus annotate pvc data -n shop kubus.io/backup-changed=postgres >/dev/null
expect "saved user-" as ann backup data
lacks backup-changed on a kubus get pvc data -n shop -o 'jsonpath={.metadata.annotations}'
refuse "one backup every 5m" as ann backup data
limit interval=0s,size=1Mi
refuse "may store 1 MiB" as ann backup data
equal 2 count '*'
limit interval=0s,keep=1
echo tuesday >"$volume/note"
expect "deleted user-" as ann backup
equal 2 count '*'
diff "$work/before" <(state_of_root)
expect tuesday on a kubus volume fetch data note --to - -n shop

say "root restores a claim from a user's backup"
folder=$(echo "$to"/users/shop_*/*.volumes)
on a kubus label pod web -n shop kubus.io/compose-project=p kubus.io/compose-service=web >/dev/null
for name in "$folder.json" "$scheduled"; do
  refuse "kubus compose down web -p p -n shop" on a kubus restore "$name" --claim data -n shop --replace
done
on a kubus delete pod web -n shop >/dev/null
eventually_gone 60 compgen -G "$work/a/kubelet/pods/*"
rm "$volume/note"
expect restored on a kubus restore "$(basename "$folder" .volumes)" --claim data -n shop --replace
equal tuesday cat "$volume/note"

say "a failure leaves no file, and doesn't name the destination"
rm "$folder"/*/config
if as ann fetch data note --to "$work" 2>"$work/error"; then exit 1; fi
expect user-backups.log cat "$work/error"
lacks secret-place cat "$work/error"
expect secret-place cat "$work/a/logs/user-backups.log"
equal "" find "$work" -maxdepth 1 -name note -o -name '*partial*'

say "a later namespace with that name has no backups, also if they lack its uid, as in 0.3.0"
older=${scheduled%-*}-20200101T000000Z
jq 'del(.claims[].namespaceUID) | .claims[].reading = "changed"' "$to/$scheduled.volumes.json" >"$to/$older.volumes.json"
equal monday cat < <(as ann fetch data note --backup "$older" --to - 2>"$work/error")
expect "files changed while they were copied" cat "$work/error"
on a kubus delete pvc data -n shop >/dev/null
expect "$scheduled" as ann backups data
on a kubus delete namespace shop >/dev/null
eventually_gone 60 on a kubus get namespace shop
make_shop
make_user eve edit shop
equal "no backups" as eve backups

on a kubus backup --users off >/dev/null
refusal() { ! as eve backups; }
eventually 20 "backup users on" refusal
say passed
