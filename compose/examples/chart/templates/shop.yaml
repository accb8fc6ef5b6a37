apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels:
      app: {{ .Release.Name }}
  template:
    metadata:
      labels:
        app: {{ .Release.Name }}
    spec:
      terminationGracePeriodSeconds: 2
      containers:
        - name: web
          image: kubus.local/web:1
          command: [/bin/sh, -c, 'echo "hello from $HOSTNAME" >/www/index.html; exec httpd -f -p "$LISTEN" -h /www']
          env:
            - name: LISTEN
              value: {{ quote .Values.listen }}
          readinessProbe:
            httpGet: {port: 8080}
            periodSeconds: 1
          resources:
            requests:
              memory: {{ .Values.memory }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
spec:
  selector:
    app: {{ .Release.Name }}
  ports:
    - port: 8080
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ .Release.Name }}
spec:
  rules:
    - host: {{ quote .Values.host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ .Release.Name }}
                port: {number: 8080}
