services:
  wordpress:
    image: kubus.local/wordpress:6.8
    restart: always
    x-kubus-domain: wordpress.test:8080
    depends_on:
      db: {condition: service_healthy}
    environment:
      WORDPRESS_DB_HOST: db:3306
      WORDPRESS_DB_USER: wordpress
      WORDPRESS_DB_PASSWORD: ${DB_PASSWORD}
      WORDPRESS_DB_NAME: wordpress
      WORDPRESS_DB_CHARSET: utf8mb4
      WORDPRESS_TABLE_PREFIX: site_
      WORDPRESS_HOME: https://wordpress.test
      WORDPRESS_AUTH_KEY: ${AUTH_KEY}
      TZ: UTC
    volumes:
      - uploads:/data
    healthcheck: {test: [CMD, busybox, wget, -qO-, "http://127.0.0.1:8080/wp-includes/images/blank.gif"], interval: 5s}
    mem_limit: 500m
    cpus: 1
  db:
    image: kubus.local/mariadb:11.8
    restart: always
    command:
      - --port=3306
      - --bind-address=0.0.0.0
      - --max-connections=40
      - --innodb-buffer-pool-size=32M
      - --max-allowed-packet=16M
      - --read-only=0
    environment:
      MARIADB_USER: wordpress
      MARIADB_PASSWORD: ${DB_PASSWORD}
      MARIADB_DATABASE: wordpress
    expose: [3306]
    volumes:
      - db:/data
    healthcheck: {test: [CMD-SHELL, mariadb -u root -e 'select 1'], interval: 5s, start_period: 30s}
    mem_limit: 400m
volumes:
  uploads: {x-kubus-class: snapshots, x-kubus-size: 256m}
  db: {x-kubus-class: snapshots, x-kubus-size: 256m}
