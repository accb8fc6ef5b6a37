#!/usr/bin/env bash
# Machines join a cluster, run Pods, are restarted and removed.
source "$(dirname "$0")/../lib.sh"
source "$(dirname "$0")/lab.sh"
((EUID == 0)) || exit 77

make_lab
make_network lan
i=0
for host in a b c; do
  make_host $host
  connect $host eth0 lan 10.77.0.$((++i))/24
done
on a kubus up --address 10.77.0.1 >/dev/null

say "two machines join with a token for two"
command=$(on a kubus token create --nodes 2)
expect "2" on a kubus token list
expect "node       b is Ready" on b $command
expect "node       second is Ready" on c $command --node second
eventually 10 second on a kubus get nodes -o wide
expect 10.77.0.3 on a kubus get nodes -o wide
expect control-plane on a kubus get nodes
expect node-role.kubernetes.io/control-plane on a kubus get node a -o yaml

say "what can't join"
make_host d
connect d eth0 lan 10.77.0.4/24
refuse "the token was for 2 machines" on d $command
other=$(on a kubus token create)
refuse "a machine named b has joined already" on d $other --node b
refuse "another certificate authority" on d ${other%sha256:*}sha256:00
refuse "unknown or has expired" on d kubus join 10.77.0.1 --token aaaaaa.0123456789abcdef --ca-hash "${other##* }"
on a kubus token delete "$(sed 's/.*--token \([^.]*\).*/\1/' <<<"$other")" >/dev/null
refuse "unknown or has expired" on d $other
refuse "no route" on d kubus join 192.0.2.1 --token aaaaaa.0123456789abcdef --ca-hash sha256:00

say "Pods run there; logs and commands reach them"
for host in b c; do on $host kubus image import "$bin/../images/web.tar" >/dev/null; done
on a kubus apply -f - >/dev/null <<'POD'
apiVersion: v1
kind: Pod
metadata: {name: web}
spec:
  nodeName: second
  terminationGracePeriodSeconds: 0
  containers: [{name: web, image: "kubus.local/web:1", imagePullPolicy: Never, args: [-c, "echo started; sleep 600"]}]
POD
eventually 60 Running on a kubus get pod web
eventually 10 started on a kubus logs web
expect reached on a kubus exec web -- echo reached
expect "second" on a kubus get pod web -o wide

say "a machine is restarted, and is a node of the same cluster"
refuse "is a node of the cluster at 10.77.0.1:6443" on b kubus get pods
on b kubus down --force >/dev/null
expect "b is Ready" on b kubus up
expect "a node ignores --pod-eviction-seconds" on b kubus up --pod-eviction-seconds 7

say "a removed machine can do nothing more, and joins again"
refuse "has no controller" on a kubus node remove second
touch "$work/c/logs/kubelet.log" # a log is created with its first line
logged=$(wc -l <"$work/c/logs/kubelet.log")
expect "node/second removed" on a kubus node remove second --force
refuse "not found" on a kubus get node second
eventually 30 "Authentication Violation" tail -n "+$((logged + 1))" "$work/c/logs/kubelet.log"
refuse "not found" on a kubus get node second
command=$(on a kubus token create)
expect "second is Ready" on c $command --node second
expect ingress on c kubus status
say "ok"
