apiVersion: v1
kind: Secret
metadata: {name: database}
stringData:
  password: tiger-lily-42
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec:
  selector: {app: db}
  ports: [{port: 5432, targetPort: 5432}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers:
        - name: postgres
          image: kubus.local/postgres:15
          args:
            - --max_connections=40
            - --shared_buffers=32MB
            - --statement_timeout=60s
            - --default_transaction_read_only=off
          env:
            - {name: POSTGRES_USER, value: synapse}
            - {name: POSTGRES_DB, value: synapse}
            - {name: POSTGRES_PASSWORD, valueFrom: {secretKeyRef: {name: database, key: password}}}
          readinessProbe: {exec: {command: [sh, -c, pg_isready -h 127.0.0.1 -U synapse]}, periodSeconds: 5, timeoutSeconds: 5}
          resources:
            requests: {cpu: 10m, memory: 8Mi}
            limits: {cpu: 1, memory: 300Mi}
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {storageClassName: snapshots, accessModes: [ReadWriteOnce], resources: {requests: {storage: 256Mi}}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: synapse}
spec: {storageClassName: snapshots, accessModes: [ReadWriteOnce], resources: {requests: {storage: 256Mi}}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: synapse}
data:
  homeserver.yaml: |
    server_name: synapse.test
    public_baseurl: http://synapse.test/
    report_stats: false
    signing_key_path: /data/signing.key
    media_store_path: /data/media
    macaroon_secret_key: signs-the-sessions
    enable_registration: true
    enable_registration_without_verification: true
    trusted_key_servers: []
    listeners:
      - type: http
        port: 8008
        tls: false
        x_forwarded: true
        bind_addresses: [0.0.0.0]
        resources: [{names: [client]}]
    database:
      name: psycopg2
      args:
        host: db
        port: 5432
        user: synapse
        dbname: synapse
        cp_max: 10
    rc_message:
      per_second: 5
      burst_count: 50
    rc_login:
      address: {per_second: 5, burst_count: 50}
      account: {per_second: 5, burst_count: 50}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: synapse}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: synapse}}
  template:
    metadata: {labels: {app: synapse}}
    spec:
      enableServiceLinks: false
      initContainers:
        - name: keys
          image: kubus.local/synapse:1.163.2
          args: [--config-path=/etc/synapse/homeserver.yaml, --generate-keys]
          volumeMounts: [{name: data, mountPath: /data}, {name: config, mountPath: /etc/synapse}]
      containers:
        - name: synapse
          image: kubus.local/synapse:1.163.2
          args:
            - --config-path=/etc/synapse/homeserver.yaml
          env:
            - {name: PGPASSWORD, valueFrom: {secretKeyRef: {name: database, key: password}}}
            - {name: SYNAPSE_CACHE_FACTOR, value: "0.5"}
            - {name: TZ, value: UTC}
          readinessProbe: {httpGet: {path: /health, port: 8008}, periodSeconds: 3, timeoutSeconds: 5}
          livenessProbe: {httpGet: {path: /health, port: 8008}, initialDelaySeconds: 120, timeoutSeconds: 5, failureThreshold: 10}
          resources:
            requests: {cpu: 10m, memory: 8Mi}
            limits: {cpu: 1, memory: 500Mi}
          volumeMounts: [{name: data, mountPath: /data}, {name: config, mountPath: /etc/synapse}]
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: synapse}}
        - {name: config, configMap: {name: synapse}}
---
apiVersion: v1
kind: Service
metadata: {name: synapse}
spec:
  selector: {app: synapse}
  ports: [{port: 80, targetPort: 8008}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: synapse}
spec:
  rules:
    - host: synapse.test
      http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: synapse, port: {number: 80}}}}]}
