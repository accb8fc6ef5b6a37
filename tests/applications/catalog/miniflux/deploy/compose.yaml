services:
  miniflux:
    image: kubus.local/miniflux:2.2.6
    restart: always
    x-kubus-domain: miniflux.test:8080
    depends_on:
      db: {condition: service_healthy}
    environment:
      DATABASE_URL: postgres://miniflux:${DB_PASSWORD}@db:5432/miniflux?sslmode=disable
      DATABASE_MAX_CONNS: "20"
      LISTEN_ADDR: 0.0.0.0:8080
      BASE_URL: https://miniflux.test
      RUN_MIGRATIONS: "1"
      CREATE_ADMIN: "1"
      ADMIN_USERNAME: admin
      ADMIN_PASSWORD: ${ADMIN_PASSWORD}
      MAINTENANCE_MODE: "0"
      LOG_LEVEL: info
      TZ: UTC
    healthcheck: {test: [CMD, /usr/bin/miniflux, -healthcheck, auto], interval: 5s}
    mem_limit: 200m
    cpus: 1
  db:
    image: kubus.local/postgres:17
    restart: always
    command:
      - --max_connections=40
      - --shared_buffers=32MB
      - --statement_timeout=60s
      - --default_transaction_read_only=off
    environment:
      POSTGRES_USER: miniflux
      POSTGRES_PASSWORD: ${DB_PASSWORD}
      POSTGRES_DB: miniflux
    expose: [5432]
    volumes:
      - db:/data
    healthcheck: {test: [CMD-SHELL, pg_isready -h 127.0.0.1 -U miniflux], interval: 5s, start_period: 30s}
    mem_limit: 300m
volumes:
  db: {x-kubus-class: snapshots, x-kubus-size: 256m}
