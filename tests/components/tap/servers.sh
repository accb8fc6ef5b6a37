#!/usr/bin/env bash
# Starts the servers of cases.py, with their files in the current directory. They end with the test's PID namespace.
set -euo pipefail
openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -subj /CN=node -addext subjectAltName=IP:10.9.0.1 -out request
openssl x509 -req -in request -key key -copy_extensions copy -days 2 -out valid
faketime=(/usr/lib/*/faketime/libfaketime.so.1)
LD_PRELOAD=${faketime[0]} FAKETIME=-9d openssl x509 -req -in request -key key -copy_extensions copy -days 2 -out expired
head -c 3000000 /dev/urandom >large
echo secret >password
mkdir mysql
chown -R nobody .

nft -f - <<'END'
table inet faults {
  chain input {
    type filter hook input priority 0
    th dport 2 meta l4proto tcp reject
    tcp dport 3 drop
    tcp dport 81 tcp flags syn numgen inc mod 2 0 drop
    tcp dport 82 tcp flags & psh == psh numgen inc mod 2 0 drop
    ip daddr 10.9.0.253 drop
  }
}
END
ip address add 10.9.0.253/24 dev pods
ip address add 10.9.0.254/24 dev pods

for name in valid expired; do cat $name key >$name.pem; done
cat >haproxy.conf <<'END'
listen web
  mode http
  maxconn 100
  bind :80-83
  bind :::80 v6only
  bind :443 ssl crt valid.pem alpn h2,http/1.1
  bind :444 ssl crt expired.pem
  http-request return status 200 content-type text/plain string ok if { path / }
  http-request deny deny_status 403 if { path /403 }
  http-request deny deny_status 404 if { path /404 }
  http-request deny deny_status 503 if { path /503 }
  http-request return status 200 if { path /empty }
  http-request reject if { path /drop }
  use-server hang if { path /hang }
  use-server slow if { path /slow }
  server hang 127.0.0.1:7000 weight 0
  server slow 127.0.0.1:7001 weight 0
  server large 127.0.0.1:7003
  option http-server-close
END
haproxy -D -n 100 -f haproxy.conf
busybox httpd -p 127.0.0.1:7003

cat >unbound.conf <<'END'
server:
  interface: 10.9.0.1
  access-control: 10.9.0.0/24 allow
  username: ""
  pidfile: ""
  local-zone: "." static
  local-data: "db.c.example. A 10.9.0.1"
END
unbound -d -c "$PWD/unbound.conf" &

redis-server --save '' --requirepass secret --tls-port 6380 --tls-cert-file valid --tls-key-file key --tls-ca-cert-file valid &
mariadbd --no-defaults --user=nobody --datadir="$PWD/mysql" --socket="$PWD/mysql/socket" --skip-grant-tables --skip-name-resolve --skip-innodb \
  --default-storage-engine=MyISAM &

postgres=(/usr/lib/postgresql/*/bin)
setpriv --reuid nobody "${postgres[-1]}/initdb" --no-sync --no-locale -U app --pwfile=password -D postgres
echo 'host all all all scram-sha-256' >>postgres/pg_hba.conf
setpriv --reuid nobody "${postgres[-1]}/postgres" -D postgres -h 10.9.0.1 -k '' -F -l --ssl_cert_file="$PWD/valid" --ssl_key_file="$PWD/key" &
