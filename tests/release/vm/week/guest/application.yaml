# A web server with an exec probe that doesn't run as root, and a database.
apiVersion: v1
kind: ConfigMap
metadata: {name: pages}
data: {index.html: hello from web}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 1
      securityContext: {runAsUser: 1001, runAsGroup: 1001}
      containers:
        - name: web
          image: kubus.local/web:1
          command: [sh, -c, "echo web has started; exec httpd -f -p 8080 -h /pages"]
          ports: [{containerPort: 8080, hostPort: 8081}]
          livenessProbe: {exec: {command: [cat, /pages/index.html]}, periodSeconds: 10, timeoutSeconds: 20, failureThreshold: 1}
          volumeMounts: [{name: pages, mountPath: /pages}]
      volumes: [{name: pages, configMap: {name: pages}}]
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  type: NodePort
  selector: {app: web}
  ports: [{port: 80, targetPort: 8080, nodePort: 30080}]
---
# With this `save`, Redis writes its data only when it gets SIGTERM. The hook leaves a key at its end, so that key survives only if the hook,
# the signal and the grace period come in this order.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000}
      containers:
        - name: redis
          image: kubus.local/redis:1
          args: [--dir, /data, --save, "86400 1000000", --protected-mode, "no"]
          lifecycle: {preStop: {exec: {command: [/bin/dash, -c, "sleep 5; redis-cli set hook finished"]}}}
          resources: {limits: {cpu: "0.5", memory: 128Mi}}
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec:
  selector: {app: db}
  ports: [{port: 6379}]
