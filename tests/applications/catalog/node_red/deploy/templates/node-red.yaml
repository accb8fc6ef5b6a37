apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: node-red}
spec: {storageClassName: snapshots, accessModes: [ReadWriteOnce], resources: {requests: {storage: 256Mi}}}
---
{{- $red := index .Values "node-red" }}
apiVersion: v1
kind: ConfigMap
metadata: {name: node-red}
data:
  settings.js: {{ printf "module.exports = %s;" (toPrettyJson $red.settings) | quote }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: node-red}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: node-red}}
  template:
    metadata:
      labels: {app: node-red}
      annotations: {checksum/settings: {{ toJson $red.settings | sha256sum }}}
    spec:
      securityContext: {fsGroup: 1000}
      containers:
        - name: node-red
          image: {{ $red.image }}
          args: [--settings, /etc/node-red/settings.js]
          env: [{{ range $name, $value := $red.env }}{name: {{ $name }}, value: {{ quote $value }}}, {{ end }}]
          readinessProbe: {{ toJson $red.readinessProbe }}
          livenessProbe: {{ toJson $red.livenessProbe }}
          resources: {{ toJson $red.resources }}
          volumeMounts: [{name: data, mountPath: {{ $red.mountPath }}}, {name: settings, mountPath: /etc/node-red}]
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: node-red}}
        - {name: settings, configMap: {name: node-red}}
