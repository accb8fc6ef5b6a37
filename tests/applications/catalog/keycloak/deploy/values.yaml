keycloak:
  image: kubus.local/keycloak:26.5.6
  args:
    - start
    - --optimized
  env:
    KC_DB_URL: jdbc:postgresql://db:5432/keycloak
    KC_DB_USERNAME: keycloak
    KC_DB_POOL_MAX_SIZE: 20
    KC_HOSTNAME: http://keycloak.test
    KC_HTTP_ENABLED: true
    KC_HTTP_PORT: 8080
    KC_PROXY_HEADERS: xforwarded
    KC_CACHE: local
    # The image has no system truststore, and Keycloak needs one.
    KC_TRUSTSTORE_PATHS: /usr/share/ca-certificates/mozilla/ISRG_Root_X1.crt
    KC_BOOTSTRAP_ADMIN_USERNAME: admin
    KC_LOG_LEVEL: info
    JAVA_OPTS_APPEND: -XX:TieredStopAtLevel=1
    TZ: UTC
  secrets:
    KC_DB_PASSWORD: tiger-lily-42
    KC_BOOTSTRAP_ADMIN_PASSWORD: correct-horse
  service:
    targetPort: 8080
  startupProbe: {httpGet: {path: /health/started, port: 9000}, periodSeconds: 2, failureThreshold: 300}
  readinessProbe: {httpGet: {path: /health/ready, port: 9000}, periodSeconds: 5, timeoutSeconds: 5}
  livenessProbe: {httpGet: {path: /health/live, port: 9000}, timeoutSeconds: 5, failureThreshold: 10}
  resources:
    requests: {cpu: 10m, memory: 8Mi}
    limits: {cpu: 1, memory: 1000Mi}

ingress:
  host: keycloak.test

db:
  image: kubus.local/postgres:17
  user: keycloak
  password: tiger-lily-42
  database: keycloak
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
