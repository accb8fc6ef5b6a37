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
          image: kubus.local/postgres:17
          args:
            - --max_connections=40
            - --shared_buffers=32MB
            - --statement_timeout=60s
            - --default_transaction_read_only=off
          env:
            - {name: POSTGRES_USER, value: redmine}
            - {name: POSTGRES_DB, value: redmine}
            - {name: POSTGRES_PASSWORD, valueFrom: {secretKeyRef: {name: database, key: password}}}
          readinessProbe: {exec: {command: [sh, -c, pg_isready -h 127.0.0.1 -U redmine]}, periodSeconds: 5, timeoutSeconds: 5}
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
metadata: {name: redmine}
spec: {storageClassName: snapshots, accessModes: [ReadWriteOnce], resources: {requests: {storage: 256Mi}}}
---
apiVersion: v1
kind: Secret
metadata: {name: redmine}
stringData:
  SECRET_KEY_BASE: signs-the-sessions
  REDMINE_ADMIN_PASSWORD: correct-horse
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: redmine}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: redmine}}
  template:
    metadata: {labels: {app: redmine}}
    spec:
      enableServiceLinks: false
      containers:
        - name: redmine
          image: kubus.local/redmine:6.0.5
          envFrom: [{secretRef: {name: redmine}}]
          env:
            - {name: RAILS_ENV, value: production}
            - {name: RAILS_MAX_THREADS, value: "5"}
            - {name: PORT, value: "3000"}
            - {name: REDMINE_DB_POSTGRES, value: db}
            - {name: REDMINE_DB_PORT, value: "5432"}
            - {name: REDMINE_DB_DATABASE, value: redmine}
            - {name: REDMINE_DB_USERNAME, value: redmine}
            - {name: REDMINE_DB_PASSWORD, valueFrom: {secretKeyRef: {name: database, key: password}}}
            - {name: REDMINE_DB_ENCODING, value: utf8}
            - {name: TZ, value: UTC}
          readinessProbe: {httpGet: {path: /login, port: 3000}, periodSeconds: 5, timeoutSeconds: 5}
          livenessProbe: {tcpSocket: {port: 3000}, initialDelaySeconds: 300}
          resources:
            requests: {cpu: 10m, memory: 8Mi}
            limits: {cpu: 1, memory: 600Mi}
          volumeMounts: [{name: files, mountPath: /data}]
      volumes: [{name: files, persistentVolumeClaim: {claimName: redmine}}]
---
apiVersion: v1
kind: Service
metadata: {name: redmine}
spec:
  selector: {app: redmine}
  ports: [{port: 80, targetPort: 3000}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: redmine}
spec:
  rules:
    - host: redmine.test
      http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: redmine, port: {number: 80}}}}]}
