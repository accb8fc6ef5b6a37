gitea:
  image: kubus.local/gitea:1.25.5
  admin:
    username: ann
    password: correct-horse
  env:
    GITEA_WORK_DIR: /data
    HOME: /data
    TZ: UTC
  config:
    server:
      PROTOCOL: http
      HTTP_ADDR: 0.0.0.0
      HTTP_PORT: 3000
      ROOT_URL: http://gitea.test/
      DISABLE_SSH: true
    database:
      DB_TYPE: postgres
      HOST: db:5432
      NAME: gitea
      USER: gitea
      PASSWD: tiger-lily-42
      SSL_MODE: disable
      MAX_OPEN_CONNS: 20
    repository:
      ROOT: /data/repositories
    security:
      INSTALL_LOCK: true
      SECRET_KEY: signs-the-sessions
    service:
      REQUIRE_SIGNIN_VIEW: false
    cache:
      ADAPTER: redis
      HOST: redis://redis:6379/0
    session:
      PROVIDER: redis
      PROVIDER_CONFIG: redis://redis:6379/1
    queue:
      TYPE: redis
      CONN_STR: redis://redis:6379/2
    indexer:
      ISSUE_INDEXER_TYPE: db
    log:
      LEVEL: info
  service:
    targetPort: 3000
  readinessProbe: {tcpSocket: {port: 3000}, periodSeconds: 5}
  livenessProbe: {httpGet: {path: /api/healthz, port: 3000}, initialDelaySeconds: 30, timeoutSeconds: 5, failureThreshold: 10}
  resources:
    requests: {cpu: 10m, memory: 8Mi}
    limits: {cpu: 1, memory: 600Mi}

ingress:
  host: gitea.test

redis:
  image: kubus.local/redis:8.0
  parameters:
    port: 6379
    maxmemory: 64mb
    maxclients: 100
  resources:
    requests: {cpu: 10m, memory: 8Mi}
    limits: {cpu: 1, memory: 100Mi}

db:
  image: kubus.local/postgres:17
  user: gitea
  password: tiger-lily-42
  database: gitea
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
