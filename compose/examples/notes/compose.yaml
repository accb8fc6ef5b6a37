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
    # A dump has one database and no roles, so the backup fails if you have added any: they have OIDs from 16384 on.
    labels:
      backup.kubus.io/before: |
        set -e
        export PGHOST=127.0.0.1 PGUSER="$${POSTGRES_USER:-postgres}" PGPASSWORD="$$POSTGRES_PASSWORD"
        export PGDATABASE="$${POSTGRES_DB:-$$PGUSER}"
        others=$$(psql -Atc "SELECT datname FROM pg_database WHERE oid >= 16384 AND datname <> current_database()
                             UNION SELECT rolname FROM pg_roles WHERE oid >= 16384")
        [ -z "$$others" ] || { echo "the dump would lack these databases or roles: $$others"; exit 1; }
        pg_dump -f /docker-entrypoint-initdb.d/dump.sql
      backup.kubus.io/after: rm -f /docker-entrypoint-initdb.d/dump.sql
      backup.kubus.io/exclude: files
    healthcheck:
      test: [CMD, pg_isready, --host, 127.0.0.1]
      interval: 2s
      start_period: 1m
    restart: always
volumes:
  data:
