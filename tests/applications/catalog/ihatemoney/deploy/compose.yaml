services:
  ihatemoney:
    image: kubus.local/ihatemoney:7.2.1
    restart: always
    x-kubus-domain: ihatemoney.test:8000
    depends_on:
      db: {condition: service_healthy}
    command:
      - --bind=0.0.0.0:8000
      - --workers=1
      - --threads=4
      - --timeout=90
      - --access-logfile=-
      - --log-level=info
    environment:
      SQLALCHEMY_DATABASE_URI: postgresql://ihatemoney:${DB_PASSWORD}@db:5432/ihatemoney
      SECRET_KEY: ${SECRET_KEY}
      APPLICATION_ROOT: /
      BABEL_DEFAULT_TIMEZONE: UTC
      ALLOW_PUBLIC_PROJECT_CREATION: "True"
      SESSION_COOKIE_SECURE: "True"
      TZ: UTC
    volumes:
      - data:/data
    healthcheck: {test: [CMD, busybox, wget, -qO-, "http://127.0.0.1:8000/healthcheck"], interval: 5s, start_period: 60s}
    mem_limit: 400m
    cpus: 1
  db:
    image: kubus.local/postgres:15
    restart: always
    command:
      - --max_connections=40
      - --shared_buffers=32MB
      - --statement_timeout=60s
      - --default_transaction_read_only=off
    environment:
      POSTGRES_USER: ihatemoney
      POSTGRES_PASSWORD: ${DB_PASSWORD}
      POSTGRES_DB: ihatemoney
    expose: [5432]
    volumes:
      - db:/data
    healthcheck: {test: [CMD-SHELL, pg_isready -h 127.0.0.1 -U ihatemoney], interval: 5s, start_period: 30s}
    mem_limit: 300m
volumes:
  data: {x-kubus-class: snapshots, x-kubus-size: 256m}
  db: {x-kubus-class: snapshots, x-kubus-size: 256m}
