# A web server that reads its port from a ConfigMap: the application of docs/start/tutorial.md.
apiVersion: v1
kind: Namespace
metadata:
  name: tutorial
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: api-config
  namespace: tutorial
data:
  PORT: "8080"
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
  namespace: tutorial
spec:
  replicas: 2
  selector:
    matchLabels:
      app: api
  template:
    metadata:
      labels:
        app: api
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: web
          image: kubus.local/web:1
          imagePullPolicy: Never
          command: ["/bin/sh", "-c", "exec httpd -f -p $PORT -h /www"]
          envFrom:
            - configMapRef:
                name: api-config
          readinessProbe:
            tcpSocket:
              port: 8080
            periodSeconds: 1
