apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: verdaccio}
spec: {storageClassName: snapshots, accessModes: [ReadWriteOnce], resources: {requests: {storage: 256Mi}}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: verdaccio}
data:
  config.yaml: |
    storage: /data/storage
    listen: 0.0.0.0:4873
    max_body_size: 10mb
    auth:
      htpasswd:
        file: /data/htpasswd
        algorithm: bcrypt
        max_users: 1000
    packages:
      "**":
        access: $authenticated
        publish: $authenticated
    log:
      type: stdout
      format: pretty
      level: info
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: verdaccio}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: verdaccio}}
  template:
    metadata: {labels: {app: verdaccio}}
    spec:
      enableServiceLinks: false
      containers:
        - name: verdaccio
          image: kubus.local/verdaccio:6.8.0
          args:
            - --config=/etc/verdaccio/config.yaml
          env:
            - {name: VERDACCIO_PUBLIC_URL, value: "http://verdaccio.test"}
            - {name: VERDACCIO_HANDLE_KILL_SIGNALS, value: "true"}
            - {name: NODE_OPTIONS, value: --max-old-space-size=256}
            - {name: TZ, value: UTC}
          readinessProbe: {httpGet: {path: /-/ping, port: 4873}, periodSeconds: 3, timeoutSeconds: 5}
          livenessProbe: {httpGet: {path: /-/ping, port: 4873}, initialDelaySeconds: 30, timeoutSeconds: 5, failureThreshold: 10}
          resources:
            requests: {cpu: 10m, memory: 8Mi}
            limits: {cpu: 1, memory: 400Mi}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/verdaccio}
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: verdaccio}}
        - {name: config, configMap: {name: verdaccio}}
---
apiVersion: v1
kind: Service
metadata: {name: verdaccio}
spec:
  selector: {app: verdaccio}
  ports: [{port: 80, targetPort: 4873}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: verdaccio}
spec:
  rules:
    - host: verdaccio.test
      http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: verdaccio, port: {number: 80}}}}]}
