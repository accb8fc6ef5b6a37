# shellcheck shell=bash
# What the steps do and check more than once.
export KUBUS_BIN=/usr/bin
source /week/lib.sh
trap - EXIT
unset KUBUS_STATE KUBUS_SERVICE
export DEBIAN_FRONTEND=noninteractive NO_COLOR=1
state=/root/.kubus/default
address=192.0.2.10
failed=0

pause() { sleep 2; } # each attempt is expensive in an emulator
# check TITLE COMMAND…: a failure fails the step, but the step continues: a run takes too long to show one fault at a time.
check() {
  local out
  if out=$("${@:2}" 2>&1); then say "ok      $1"; else say "FAILED  $1: ${out#FAILED: }"; failed=1; fi
}
nothing_from() { [[ -z $("$@" | tee /dev/fd/3) ]]; } 3>&2

# login COMMAND: runs it in a login of root.
login() { ssh -o StrictHostKeyChecking=no -o LogLevel=error root@localhost "$1"; }
apt_get() { apt-get -y -qq -o Dpkg::Use-Pty=0 "$@" >/tmp/apt.log 2>&1 || { cat /tmp/apt.log; return 1; }; }
inside() { kubus exec "$1" -- "${@:2}"; }
redis() { inside db-0 redis-cli "$@"; }
from_pod() { inside web-0 busybox timeout 5 busybox wget -qO- "http://$1/"; }
from_lan() { ip netns exec lan curl -sSm 5 "http://$1/"; }
# send HOST PORT LINE: prints the answer that a Pod gets.
send() { inside web-0 sh -c "(printf '$3\r\n\r\n'; sleep 1) | busybox timeout 5 busybox nc $1 $2; true"; }
containers() { kubus get pods -o json | jq -r '.items[] | "\(.metadata.name) \(.status.containerStatuses[] | "\(.restartCount) \(.containerID)")"'; }
supervisor() { cat $state/run/supervisor.pid; }

deploy() {
  kubus image import /usr/lib/kubus/images/web.tar
  kubus image import /week/redis.tar
  kubus apply -f /week/application.yaml
}
check_pods() {
  check "the web server runs" eventually 60 "hello from web" inside web-0 busybox wget -qO- http://127.0.0.1:8080/
  check "the database runs" eventually 60 PONG redis ping
}

check_network() {
  check "machine to Service" eventually 30 "hello from web" curl -sSm 5 "http://$(kubus get service web -o json | jq -r .spec.clusterIP)/"
  check "Pod to Service, by name" eventually 30 PONG send db 6379 PING
  check "Pod to API" eventually 10 "connected" inside web-0 sh -c 'busybox timeout 5 busybox nc $KUBERNETES_SERVICE_HOST 443 -e busybox echo </dev/null && echo connected'
  check "Pod to outside, by name" eventually 30 "hello from outside" from_pod www.example.org
  check "outside to NodePort" eventually 10 "hello from web" from_lan $address:30080
  check "outside to hostPort" eventually 10 "hello from web" from_lan $address:8081
}
check_docker() {
  check "outside to Docker's container" eventually 60 "hello from docker" from_lan $address:8088
  check "Docker's container to outside" expect "hello from outside" docker exec site /busybox wget -qO- http://198.51.100.1/
}
check_ufw() {
  check "ufw admits an open port" expect SSH ip netns exec lan busybox nc -w 3 $address 22
  check "ufw blocks a closed port" refuse "timed out" ip netns exec lan curl -sSm 2 http://$address:9/
}
check_service() {
  check "the service is active" equal active systemctl is-active kubus
  check "the supervisor is the service's main process" equal "$(supervisor)" systemctl show -P MainPID kubus
}
# check_doctor STATUS TEXT…: prints its report, which must have the texts.
check_doctor() {
  local report status=0 text
  report=$(kubus doctor 2>&1) || status=$?
  say "        | ${report//$'\n'/$'\n'        | }"
  check "doctor ends with $1" test $status = "$1"
  for text in "${@:2}"; do check "doctor says \"$text\"" grep -qF -- "$text" <<<"$report"; done
}
check_doctor_with_pods() { check_doctor 0 "components answer" "Pods reach" "each other" "the API" "the DNS server" "the Service default/"; }
check_clean_end() {
  check "the database has saved its data" equal "$1" redis get order
  check "its preStop hook has finished" equal finished redis get hook
}

# Shows the cluster's state if the step fails.
finish() {
  (($? || failed)) || exit 0
  kubus get pods -o wide || true
  journalctl -u kubus --no-pager -n 15
  tail -n 5 $state/logs/{supervisor,kubelet,dns}.log || true
  exit 1
}
