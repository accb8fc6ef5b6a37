apiVersion: v1
kind: ConfigMap
metadata: {name: page}
data: {index.html: served by a Pod}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: v1
kind: Pod
metadata: {name: web, labels: {app: web}}
spec:
  initContainers:
  - name: copy
    image: 127.0.0.1:5000/web:1
    args: [-c, cat /page/index.html >/www/index.html]
    volumeMounts: [{name: page, mountPath: /page}, {name: www, mountPath: /www}]
  containers:
  - name: c
    image: 127.0.0.1:5000/web:1
    args: [-c, 'trap "echo got USR1; exit" USR1; httpd -p 8080 -h /www; echo "$WORD as $(id -u)"; sleep 1000 & wait']
    env: [{name: WORD, value: started}]
    ports: [{containerPort: 8080, hostPort: 8088}]
    securityContext: {runAsUser: 1000, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}
    resources: {limits: {memory: 64Mi}}
    lifecycle: {stopSignal: SIGUSR1}
    startupProbe: {exec: {command: [test, -e, /www/index.html]}, periodSeconds: 1, timeoutSeconds: 10, failureThreshold: 60}
    readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1, timeoutSeconds: 10}
    volumeMounts: [{name: www, mountPath: /www}]
  os: {name: linux}
  volumes: [{name: page, configMap: {name: page}}, {name: www, emptyDir: {}}]
---
apiVersion: v1
kind: Pod
metadata: {name: fails}
spec:
  containers: [{name: c, image: "127.0.0.1:5000/web:1", args: [-c, echo failing; echo last words >/dev/termination-log; exit 3]}]
---
apiVersion: v1
kind: Pod
metadata: {name: host}
spec:
  hostNetwork: true
  restartPolicy: Never
  containers: [{name: c, image: "127.0.0.1:5000/web:1", args: [-c, cat /proc/net/dev]}]
---
apiVersion: v1
kind: Pod
metadata: {name: greedy}
spec:
  restartPolicy: Never
  resources: {limits: {memory: 64Mi}}
  containers: [{name: c, image: "127.0.0.1:5000/web:1", command: [busybox, dd, if=/dev/zero, of=/dev/null, bs=200M, count=1]}]
---
apiVersion: v1
kind: Pod
metadata: {name: no-image}
spec:
  containers: [{name: c, image: "127.0.0.1:5000/nothing:1"}]
---
apiVersion: v1
kind: Pod
metadata: {name: no-program}
spec:
  containers: [{name: c, image: "127.0.0.1:5000/web:1", command: [/nothing]}]
