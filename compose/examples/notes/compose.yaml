# A page of notes with its database. docs/guides/deploy.md brings it to an HTTPS address.
name: notes
services:
  web:
    build: .
    x-kubus-domain: ${DOMAIN:-notes.example.com}:8000
    environment:
      PGHOST: db
      PGUSER: postgres
      PGPASSWORD: ${PASSWORD:?write PASSWORD=… into the file .env}
    depends_on:
      db:
        condition: service_healthy
    restart: always
  db:
    image: postgres:15
    environment:
      POSTGRES_PASSWORD: ${PASSWORD}
      PGDATA: /var/lib/postgresql/data/files # existing volumes have their data there
    volumes: ["data:/var/lib/postgresql/data"]
    labels:
      backup.kubus.io/database: postgres # backups then get a consistent copy
    healthcheck:
      test: [CMD, pg_isready, --host, 127.0.0.1]
      interval: 2s
      start_period: 1m
    restart: always
volumes:
  data:
