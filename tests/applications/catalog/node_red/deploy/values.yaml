node-red:
  image: kubus.local/node-red:4.1.0
  settings:
    uiHost: 0.0.0.0
    uiPort: 1880
    userDir: /data
    flowFile: flows.json
    fileWorkingDirectory: /data/notes
    httpNodeRoot: /api
    apiMaxLength: 5mb
    credentialSecret: encrypts-the-credentials
    httpNodeAuth:
      user: ann
      # Node-RED also accepts the MD5 of a password.
      pass: 2eb62d171ba8491db496081a8b24738a
    logging:
      console:
        level: info
  env:
    NODE_OPTIONS: --max-old-space-size=256
    NODE_RED_ENABLE_SAFE_MODE: "false"
    TZ: UTC
  mountPath: /data
  service:
    targetPort: 1880
  readinessProbe: {httpGet: {path: /, port: 1880}, periodSeconds: 3, timeoutSeconds: 5}
  livenessProbe: {httpGet: {path: /, port: 1880}, initialDelaySeconds: 30, timeoutSeconds: 5, failureThreshold: 10}
  resources:
    requests: {cpu: 10m, memory: 8Mi}
    limits: {cpu: 1, memory: 400Mi}

ingress:
  host: node-red.test
