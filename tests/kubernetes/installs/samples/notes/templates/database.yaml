{{- $secret := lookup "v1" "Secret" .Release.Namespace "database" }}
{{- if and .Release.IsUpgrade (not $secret) }}{{ fail "the password of the first install is gone" }}{{ end }}
apiVersion: v1
kind: Secret
metadata: {name: database}
data:
  password: {{ dig "data" "password" (randAlphaNum 16 | b64enc) $secret }}
---
apiVersion: v1
kind: Service
metadata: {name: database}
spec:
  clusterIP: None
  selector: {role: database}
  ports: [{name: sql, port: 5432}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: database}
spec:
  replicas: 2
  serviceName: database
  selector: {matchLabels: {role: database}}
  template:
    metadata:
      labels:
        role: database
        {{- include "notes.labels" . | nindent 8 }}
    spec:
      securityContext: {runAsUser: 1001, fsGroup: 1001}
      initContainers:
      - {name: prepare, image: kubus.local/database:1, command: [prepare]}
      containers:
      - name: database
        image: kubus.local/database:1
        envFrom: [{secretRef: {name: database}}]
        readinessProbe: {exec: {command: [ready]}, periodSeconds: 1}
        volumeMounts: [{name: data, mountPath: /data, subPath: files}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
