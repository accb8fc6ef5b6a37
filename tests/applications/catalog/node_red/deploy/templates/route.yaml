apiVersion: v1
kind: Service
metadata: {name: node-red}
spec:
  selector: {app: node-red}
  ports: [{name: http, port: 80, targetPort: {{ (index .Values "node-red").service.targetPort }}}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: {{ .Release.Name }}}
spec:
  rules:
    - host: {{ .Values.ingress.host }}
      http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: node-red, port: {name: http}}}}]}
