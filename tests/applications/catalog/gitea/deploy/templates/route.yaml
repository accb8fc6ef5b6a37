apiVersion: v1
kind: Service
metadata: {name: gitea}
spec:
  selector: {app: gitea}
  ports: [{name: http, port: 80, targetPort: {{ .Values.gitea.service.targetPort }}}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: {{ .Release.Name }}}
spec:
  rules:
    - host: {{ .Values.ingress.host }}
      http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: gitea, port: {name: http}}}}]}
