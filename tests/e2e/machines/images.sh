#!/usr/bin/env bash
# Images that were imported on one machine run on all: without a registry, with every pull policy, and when their source falls silent.
[[ $EUID == 0 ]] || exit 77
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"
images=$bin/../images

make_lab
make_network lan
number=0
for host in a b c; do
  make_host "$host"
  connect "$host" eth0 lan "10.77.0.$((++number))/24"
done
on a kubus up --address 10.77.0.1 >/dev/null
join=$(on a kubus token create)
for host in b c; do on "$host" $join >/dev/null; done

# pod NAME NODE IMAGE POLICY
pod() {
  on a kubus apply -f - >/dev/null <<<"{\"apiVersion\":\"v1\",\"kind\":\"Pod\",\"metadata\":{\"name\":\"$1\"},\"spec\":{\"nodeName\":\"$2\",\"terminationGracePeriodSeconds\":1,\"containers\":[{\"name\":\"c\",\"image\":\"$3\",\"imagePullPolicy\":\"$4\",\"command\":[\"sleep\",\"1000\"]}]}}"
}

say "an image runs on all machines, whatever the policy"
expect imported on a kubus image import "$images/web.tar"
expect "kubus.local/web:1" on a kubus image list
pod b1 b kubus.local/web:1 IfNotPresent
pod b2 b kubus.local/web:1 Always
pod c1 c kubus.local/web:1 Never
pod a1 a kubus.local/web:1 Always
for name in b1 b2 c1 a1; do eventually 60 Running on a kubus get pod "$name"; done
eventually 20 "a,b,c" on a kubus image list

say "importing the name again replaces the image everywhere"
"$bin/kubus-image" --name kubus.local/web:1 --add /usr/bin/busybox=/bin/busybox --add @busybox=/bin/sleep --env NEW=1 --entrypoint /bin/sleep -o "$work/new.tar"
expect imported on a kubus image import "$work/new.tar"
new=$(on a kubus image list | grep -o 'sha256:[0-9a-f]*')
pod b3 b kubus.local/web:1 IfNotPresent
eventually 60 Running on a kubus get pod b3
expect "NEW=1" on a kubus exec b3 -- busybox env
expect "$new" on a kubus image list

say "when a source falls silent, another one continues"
head -c 300000000 /dev/urandom >"$work/data"
"$bin/kubus-image" --name kubus.local/large:1 --add "$work/data=/data" --add /usr/bin/busybox=/bin/busybox --add @busybox=/bin/sleep --entrypoint /bin/sleep -o "$work/large.tar"
expect imported on a kubus image import "$work/large.tar"
pod b4 b kubus.local/large:1 IfNotPresent
eventually 120 Running on a kubus get pod b4
offers() { on a kubus image list | grep large:1; }
eventually 60 "a,b" offers
# Slow enough to interrupt it.
for host in a b; do nsenter --net="$lab/$host.net" tc qdisc add dev eth0 root tbf rate 200mbit burst 256k latency 100ms; done
received() { on "$1" ip -s link show eth0 | awk '/RX:/ {getline; print $1}'; }
sent() { on "$1" ip -s link show eth0 | awk '/TX:/ {getline; print $1}'; }
before=$(sent b)
start=$(received c)
for name in c2 c3; do pod "$name" c kubus.local/large:1 IfNotPresent; done
more_than() { (($(received c) - start > $1)) && echo yes; }
eventually 60 yes more_than 50000000
source=a
(($(sent b) - before < 25000000)) || source=b
silent=$(pid_on "$source" images)
kill -STOP "$silent"
for name in c2 c3; do eventually 120 Running on a kubus get pod "$name"; done
kill -CONT "$silent"
(($(received c) - start < 330000000)) || { say "FAILED: parts were downloaded twice"; exit 1; }

say "removing"
refuse "uses kubus.local/web:1" on a kubus image remove kubus.local/web:1
on a kubus delete pod c2 c3 b4 --wait >/dev/null
expect removed on a kubus image remove kubus.local/large:1
for host in a b c; do
  refuse large on "$host" bash -c "ctr -a '$(sed -n 's/^  address = "\(.*\)"/\1/p' "$work/$host/containerd/config.toml" | head -n 1)' -n k8s.io images ls -q | grep large || { echo no large image; exit 1; }"
done
expect removed on a kubus image remove kubus.local/web:1 --force
refuse "was imported" on a kubus image remove kubus.local/web:1
pod c4 c kubus.local/web:1 Never
eventually 30 ErrImageNeverPull on a kubus get pod c4
say "ok"
