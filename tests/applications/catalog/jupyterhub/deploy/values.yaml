jupyterhub:
  image: kubus.local/jupyterhub:5.4.3
  config:
    Application:
      log_level: INFO
    JupyterHub:
      db_url: postgresql+psycopg2://jupyterhub@db:5432/jupyterhub
      hub_bind_url: http://0.0.0.0:8081
      hub_connect_url: http://hub:8081
      authenticator_class: dummy
      spawner_class: simple
      cookie_secret_file: /data/cookie_secret
      cleanup_servers: false
    ConfigurableHTTPProxy:
      should_start: false
      api_url: http://proxy-api:8001
    Authenticator:
      admin_users: [ann]
    DummyAuthenticator:
      password: correct-horse
  secrets:
    PGPASSWORD: tiger-lily-42
    CONFIGPROXY_AUTH_TOKEN: opens-the-proxy
  env:
    TZ: UTC
  readinessProbe: {httpGet: {path: /hub/health, port: 8081}, periodSeconds: 2, failureThreshold: 1000}
  livenessProbe: {httpGet: {path: /hub/health, port: 8081}, initialDelaySeconds: 300, timeoutSeconds: 3, failureThreshold: 30}
  resources:
    requests: {cpu: 10m, memory: 8Mi}
    limits: {cpu: 1, memory: 400Mi}

proxy:
  image: kubus.local/configurable-http-proxy:4.6.3
  args:
    - --ip=0.0.0.0
    - --port=8000
    - --api-ip=0.0.0.0
    - --api-port=8001
    - --default-target=http://hub:8081
    - --error-target=http://hub:8081/hub/error
  service:
    targetPort: 8000
  readinessProbe: {httpGet: {path: /_chp_healthz, port: 8000}, periodSeconds: 2, failureThreshold: 1000}
  resources:
    requests: {cpu: 10m, memory: 8Mi}
    limits: {cpu: 1, memory: 200Mi}

ingress:
  host: jupyterhub.test

db:
  image: kubus.local/postgres:15
  user: jupyterhub
  password: tiger-lily-42
  database: jupyterhub
  service:
    name: db
    port: 5432
  parameters:
    max_connections: 40
    shared_buffers: 32MB
    statement_timeout: 60s
    default_transaction_read_only: "off"
  resources:
    requests: {cpu: 10m, memory: 8Mi}
    limits: {cpu: 1, memory: 300Mi}
