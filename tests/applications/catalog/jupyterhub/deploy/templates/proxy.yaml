apiVersion: v1
kind: Service
metadata: {name: proxy-api}
spec:
  selector: {app: proxy}
  ports: [{port: 8001}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: proxy}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: proxy}}
  template:
    metadata:
      labels: {app: proxy}
      annotations: {checksum/token: {{ toJson .Values.jupyterhub.secrets.CONFIGPROXY_AUTH_TOKEN | sha256sum }}}
    spec:
      containers:
        - name: proxy
          image: {{ .Values.proxy.image }}
          args: {{ toJson .Values.proxy.args }}
          env: [{name: CONFIGPROXY_AUTH_TOKEN, valueFrom: {secretKeyRef: {name: jupyterhub, key: CONFIGPROXY_AUTH_TOKEN}}}]
          readinessProbe: {{ toJson .Values.proxy.readinessProbe }}
          resources: {{ toJson .Values.proxy.resources }}
