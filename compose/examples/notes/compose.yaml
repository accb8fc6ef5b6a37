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
      PGDATA: /var/lib/postgresql/data/files
    volumes: ["data:/var/lib/postgresql/data", "data:/docker-entrypoint-initdb.d"]
    # `kubus backup --volumes` saves a dump instead of the files. After a restore, the image loads it.
    labels:
      backup.kubus.io/before: PGPASSWORD=$$POSTGRES_PASSWORD pg_dump -h 127.0.0.1 -U postgres -f /docker-entrypoint-initdb.d/dump.sql
      backup.kubus.io/after: rm -f /docker-entrypoint-initdb.d/dump.sql
      backup.kubus.io/exclude: files
    healthcheck:
      test: [CMD, pg_isready, --host, 127.0.0.1]
      interval: 2s
      start_period: 1m
    restart: always
volumes:
  data:
