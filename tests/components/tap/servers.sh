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

cat >nginx.conf <<END
pid nginx.pid; user root; events {}
http {
  access_log off; ssl_certificate_key key; ssl_protocols TLSv1.2 TLSv1.3; client_max_body_size 0; root $PWD;
  server {
    listen 80; listen [::]:80; listen 81; listen 82; listen 83 http2; listen 443 ssl http2; ssl_certificate valid;
    location = / { return 200 ok; }
    location /403 { return 403; }
    location /503 { return 503; }
    location /drop { return 444; }
    location /slow { proxy_pass http://127.0.0.1:7001; }
    location /hang { proxy_pass http://127.0.0.1:7000; }
  }
  server { listen 444 ssl; ssl_certificate expired; }
}
END
nginx -p "$PWD" -c nginx.conf -e stderr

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
