#!/usr/bin/env bash
# PostgreSQL on a node of a replicated control plane is backed up to S3 under load, by a schedule and with the manual's recipe. All
# machines are destroyed. New ones with other names, restored as the manual says, have every row that was committed before the backup
# began. Needs SeaweedFS's `weed`, which `tests/tools s3` installs.
[[ $EUID == 0 ]] && command -v weed >/dev/null || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"
source "$(dirname "$0")/plane.sh"
root=$(cd "$(dirname "$0")/../../.." && pwd)

step "the images, an object store and the cluster"
KUBUS_BIN=$bin "$root/compose/images/from-packages" --without 'libllvm*' --without 'perl*' --without 'libperl*' --without locales \
  postgresql dash coreutils base-files -- --name kubus.local/postgres:1 --add "$root/compose/examples/vote/start-postgres=/start" \
  --entrypoint /start -o "$work/postgres.tar"
make_lan a b c n x y store
trap 'end_lab stop_store' EXIT
stop_store() { processes_of store | xargs -r kill -KILL; }
mkdir "$work/objects"
secret=$(openssl rand -hex 16)
cat >"$work/s3.json" <<JSON
{"identities": [{"name": "kubus", "credentials": [{"accessKey": "kubus", "secretKey": "$secret"}], "actions": ["Admin", "Read", "Write", "List"]}]}
JSON
on store weed server -dir "$work/objects" -ip 10.77.0.7 -master.volumeSizeLimitMB 256 -volume.max 20 -s3 -s3.config "$work/s3.json" >"$work/store.log" 2>&1 &
cat >"$work/rclone.conf" <<CONF
[offsite]
type = s3
provider = Other
endpoint = http://10.77.0.7:8333
access_key_id = kubus
secret_access_key = $secret
CONF
# Only two machines get the credentials. The store has no TLS, and rclone 1.60 fails if that variable is set.
with_s3() { on "$1" env -u AWS_CA_BUNDLE RCLONE_CONFIG="$work/rclone.conf" "${@:2}"; }
# shellcheck disable=SC2119
start_plane
with_s3 b kubus up --restart >/dev/null
eventually 120 "" with_s3 b rclone --retries 1 --low-level-retries 1 copyto "$work/s3.json" offsite:backups/ready

step "PostgreSQL with the recipe, under load"
on a kubus image import "$work/postgres.tar" >/dev/null
python3 - "$root" >"$work/postgres.yaml" <<'PY'
import pathlib, sys
parts = pathlib.Path(sys.argv[1], "compose/examples/vote/vote.yaml").read_text().split("\n---\n")
print("\n---\n".join(part for part in parts if "\nmetadata:\n  name: postgres\n" in part))
PY
# shellcheck disable=SC2016
sed -n '/^# postgres-backups.yaml/,/^```/{/^```/!p}' "$root/docs/reference/backups.md" >"$work/recipe.yaml"
on a kubus apply -f "$work/postgres.yaml" >/dev/null
on a kubectl --kubeconfig "$work/a/kubeconfig" patch statefulset postgres --patch-file "$work/recipe.yaml" >/dev/null
eventually 180 backup.kubus.io/database on a kubus get pod postgres-0 -o yaml
# client HOST PROGRAM ARGUMENT…: runs a client of PostgreSQL in its Pod.
client() {
  # shellcheck disable=SC2016
  on "$1" kubus exec postgres-0 -- sh -c 'PATH=$(echo /usr/lib/postgresql/*/bin) PGHOST=/tmp PGUSER=vote PGPASSWORD=$PASSWORD PGDATABASE=postgres exec "$@"' - "${@:2}"
}
sql() { client "$1" psql -At -v ON_ERROR_STOP=1 -c "$2"; }
eventually 180 1 sql a "select 1"
client a pgbench --initialize --scale 2 --quiet 2>/dev/null
sql a "alter table pgbench_history add column id bigserial primary key" >/dev/null
# Frequent checkpoints change the files all the time.
sql a "alter system set max_wal_size = '32MB'" >/dev/null
sql a "select pg_reload_conf()" >/dev/null
client a pgbench --no-vacuum --client 4 --rate 300 --time 3600 >"$work/load.log" 2>&1 &
rows() { sql "$1" "select id, aid, delta from pgbench_history" | sort; }
eventually 120 t sql a "select count(*) > 1000 from pgbench_history"

step "a schedule on the second member saves the claim of the node, and deletes older backups"
first=$(with_s3 b kubus backup --volumes --to offsite:backups/kubus --every 20s --keep 1 | sed -n 's/^saved offsite:.*\///p')
rows a >"$work/committed"
began=$(date +%s)
archives() { with_s3 b rclone lsf --include '*.kubus' --max-depth 1 --files-only offsite:backups/kubus; }
# The next backup may have begun before the rows were read.
eventually 300 true jq ".savedAt > $began" "$work/b/run/last-backup.json"
with_s3 b kubus backup --every off >/dev/null
saved=$(archives | tail -n 1)
lacks "$first" archives
lacks Warning cat "$work/b/logs/backups.log"
rows a >"$work/at-the-end"
(($(wc -l <"$work/at-the-end") > $(wc -l <"$work/committed")))
refuse "" grep -rlF "$secret" "$work"/{a,b,c,n}/logs "$work/n/kubelet/backup-hooks.json"

step "all machines are destroyed"
mkdir "$work/x"
cp -r "$work/pki" "$work/x"
for host in n a b c; do
  power_off "$host"
  kubus down --force --state "$work/$host" >/dev/null 2>&1 || true
  rm -rf "${work:?}/$host"
done
hosts=(x y)

step "new machines"
with_s3 x kubus restore "offsite:backups/kubus/$saved"
with_s3 x kubus up --address 10.77.0.5 >/dev/null
read -ra join < <(on x kubus token create)
on y "${join[@]}" >/dev/null
for host in a b c n; do on x kubus node remove "$host" --lost >/dev/null; done
on x kubus image import "$work/postgres.tar" >/dev/null
with_s3 x kubus restore "offsite:backups/kubus/$saved" --volumes --node n=y
eventually 240 1 sql x "select 1"

rows x >"$work/restored"
step "$(wc -l <"$work/committed") rows before the backup, $(wc -l <"$work/restored") restored, $(wc -l <"$work/at-the-end") at the end"
diff /dev/null <(comm -23 "$work/committed" "$work/restored")
sum="(select sum(delta) from pgbench_history)"
equal t sql x "select $sum = (select sum(abalance) from pgbench_accounts) and $sum = (select sum(tbalance) from pgbench_tellers)"
client x pg_amcheck --install-missing --heapallindexed
step passed
