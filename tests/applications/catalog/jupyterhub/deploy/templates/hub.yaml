apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: jupyterhub}
spec: {storageClassName: snapshots, accessModes: [ReadWriteOnce], resources: {requests: {storage: 256Mi}}}
---
{{- $hub := .Values.jupyterhub }}
apiVersion: v1
kind: ConfigMap
metadata: {name: jupyterhub}
data:
  config.json: {{ toPrettyJson $hub.config | quote }}
---
apiVersion: v1
kind: Secret
metadata: {name: jupyterhub}
stringData: {{ toJson $hub.secrets }}
---
apiVersion: v1
kind: Service
metadata: {name: hub}
spec:
  selector: {app: jupyterhub}
  ports: [{port: 8081}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: jupyterhub}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: jupyterhub}}
  template:
    metadata:
      labels: {app: jupyterhub}
      annotations: {checksum/config: {{ list $hub.config $hub.secrets | toJson | sha256sum }}}
    spec:
      containers:
        - name: hub
          image: {{ $hub.image }}
          args: [--config, /etc/jupyterhub/config.json]
          workingDir: /data
          env: [{{ range $name, $value := $hub.env }}{name: {{ $name }}, value: {{ quote $value }}}, {{ end }}]
          envFrom: [{secretRef: {name: jupyterhub}}]
          readinessProbe: {{ toJson $hub.readinessProbe }}
          livenessProbe: {{ toJson $hub.livenessProbe }}
          resources: {{ toJson $hub.resources }}
          volumeMounts: [{name: data, mountPath: /data}, {name: config, mountPath: /etc/jupyterhub}]
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: jupyterhub}}
        - {name: config, configMap: {name: jupyterhub}}
