services:
  parse-server:
    image: kubus.local/parse-server:8.2.5
    restart: always
    x-kubus-domain: parse-server.test:1337
    depends_on:
      db: {condition: service_healthy}
      cache: {condition: service_healthy}
    command: [/etc/parse/config.js]
    configs:
      - {source: parse, target: /etc/parse/config.js}
    environment:
      PARSE_SERVER_APPLICATION_ID: notes
      PARSE_SERVER_MASTER_KEY: ${MASTER_KEY}
      PARSE_SERVER_REST_API_KEY: ${REST_API_KEY}
      PARSE_SERVER_DATABASE_URI: postgres://parse:${DB_PASSWORD}@db:5432/parse
      PARSE_SERVER_MOUNT_PATH: /parse
      PARSE_SERVER_HOST: 0.0.0.0
      PARSE_SERVER_ALLOW_CLIENT_CLASS_CREATION: "true"
      PARSE_SERVER_LOGS_FOLDER: /data/logs
      PARSE_SERVER_LOG_LEVEL: info
      REDIS_URL: redis://cache:6379/0
      PORT: "1337"
      TZ: UTC
    volumes:
      - logs:/data
    healthcheck: {test: [CMD, busybox, wget, -qO-, "http://127.0.0.1:1337/parse/health"], interval: 5s, start_period: 60s}
    mem_limit: 500m
    cpus: 1
  cache:
    image: kubus.local/redis:8.0
    restart: always
    expose: [6379]
    healthcheck: {test: [CMD, redis-cli, ping], interval: 5s}
    mem_limit: 100m
  db:
    image: kubus.local/postgres:17
    restart: always
    command:
      - --max_connections=40
      - --shared_buffers=32MB
      - --statement_timeout=60s
      - --default_transaction_read_only=off
    environment:
      POSTGRES_USER: parse
      POSTGRES_PASSWORD: ${DB_PASSWORD}
      POSTGRES_DB: parse
    expose: [5432]
    volumes:
      - db:/data
    healthcheck: {test: [CMD-SHELL, pg_isready -h 127.0.0.1 -U parse], interval: 5s, start_period: 30s}
    mem_limit: 300m
configs:
  parse:
    content: |
      const { RedisCacheAdapter } = require("/opt/node_modules/parse-server");
      module.exports = { cacheAdapter: new RedisCacheAdapter({ url: process.env.REDIS_URL }) };
volumes:
  logs: {x-kubus-class: snapshots, x-kubus-size: 256m}
  db: {x-kubus-class: snapshots, x-kubus-size: 256m}
