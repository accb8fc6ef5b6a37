# What needs a part of the bundle: haproxy, the time zones, the plugin portmap with iptables, and a current nats-server.
apiVersion: kubus.io/v1
kind: Queue
metadata: {name: orders}
spec: {maxBytes: 1Mi}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop}
spec:
  defaultBackend: {service: {name: shop, port: {number: 80}}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: nightly}
spec:
  schedule: "0 3 29 2 *"
  timeZone: Asia/Kathmandu
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers: [{name: main, image: "kubus.local/web:1"}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: notes}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Mi}}
---
apiVersion: v1
kind: Pod
metadata: {name: notes}
spec:
  terminationGracePeriodSeconds: 1
  volumes: [{name: notes, persistentVolumeClaim: {claimName: notes}}]
  containers:
    - name: main
      image: kubus.local/web:1
      command: [sh, -c, "echo started >>/www/index.html; echo serving; exec httpd -f -p 8080 -h /www"]
      ports: [{containerPort: 8080, hostPort: 8081}]
      volumeMounts: [{name: notes, mountPath: /www}]
