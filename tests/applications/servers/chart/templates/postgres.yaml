apiVersion: v1
kind: Secret
metadata: {name: db}
stringData:
  password: {{ required "db.password is required" .Values.password | quote }}
---
apiVersion: v1
kind: Service
metadata: {name: {{ .Values.service.name | default "postgresql" }}}
spec:
  selector: {app: db}
  ports: [{port: {{ .Values.service.port }}, targetPort: 5432}]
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
          image: {{ .Values.image }}
          args: [{{ range $name, $value := .Values.parameters }}"--{{ $name }}={{ $value }}", {{ end }}]
          env:
            - {name: POSTGRES_USER, value: {{ .Values.user | quote }}}
            - {name: POSTGRES_DB, value: {{ .Values.database | quote }}}
            - {name: POSTGRES_PASSWORD, valueFrom: {secretKeyRef: {name: db, key: password}}}
          readinessProbe: {exec: {command: [pg_isready, -h, 127.0.0.1, -U, {{ .Values.user | quote }}, -d, postgres]}, periodSeconds: 5, timeoutSeconds: 5}
          resources: {{ toJson .Values.resources }}
          volumeMounts: [{name: data, mountPath: /data}]
      securityContext: {fsGroup: 1000}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {storageClassName: snapshots, accessModes: [ReadWriteOnce], resources: {requests: {storage: 256Mi}}}
