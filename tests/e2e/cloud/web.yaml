# A Pod on each node that answers /cgi-bin/client with the visitor's address, and their Ingress.
apiVersion: v1
kind: ConfigMap
metadata: {name: scripts}
data:
  client: |
    #!/bin/sh
    printf 'Content-Type: text/plain\r\n\r\nvisitor %s' "$HTTP_X_FORWARDED_FOR"
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 0
      volumes: [{name: scripts, configMap: {name: scripts, defaultMode: 493}}]
      containers:
        - name: web
          image: kubus.local/web:1
          command: [/bin/sh, -c, echo started; exec httpd -f -p 8080 -h /www]
          volumeMounts: [{name: scripts, mountPath: /www/cgi-bin}]
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web}
spec:
  rules: [{http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]
