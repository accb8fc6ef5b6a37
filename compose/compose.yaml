# Runs Kubus' services in one container each, with simulated nodes. README.md is the guide.
#   KUBUS_IMAGE   the image; by default the one of compose/images/services
#   KUBUS_PORT    the API's port on 127.0.0.1
#   KUBUS_NODES   the number of simulated nodes
name: kubus

x-container: &container
  image: ${KUBUS_IMAGE:-kubus.local/services:dev}
  pull_policy: never
  read_only: true
  cap_drop: [ALL]

# A service mounts only its own volume. `setup` has put its credentials there, and the script with its arguments.
x-service: &service
  <<: *container
  entrypoint: [/var/lib/kubus/start]
  command: []
  init: true
  restart: unless-stopped
  networks: [bus]
  depends_on:
    setup: {condition: service_completed_successfully}

# The services read this number only at their start. As a label, a change of it makes Compose replace their containers.
x-nodes: &nodes
  kubus.io/nodes: ${KUBUS_NODES:-3}

services:
  # Runs at each `up`, and ends. Only its volume has the credentials of all.
  setup:
    <<: *container
    command:
      - prepare-containers
      - --state=/var/lib/kubus
      - --volumes=/volumes
      - --bus-host=bus
      - --kubeconfig=/host/kubeconfig
      - --api-port=${KUBUS_PORT:-6443}
      - --nodes=${KUBUS_NODES:-3}
    network_mode: none
    # These let it write the kubeconfig into your folder, as your file.
    cap_add: [CHOWN, DAC_OVERRIDE]
    security_opt: [label=disable]
    volumes:
      - .:/host
      - setup:/var/lib/kubus
      - bus:/volumes/bus
      - store:/volumes/store
      - gateway:/volumes/gateway
      - scheduler:/volumes/scheduler
      - controllers:/volumes/controllers
      - nodes:/volumes/nodes

  bus:
    <<: *service
    labels: *nodes
    volumes: [bus:/var/lib/kubus]

  store:
    <<: *service
    volumes: [store:/var/lib/kubus]

  gateway:
    <<: *service
    volumes: [gateway:/var/lib/kubus]
    networks: [bus, api]
    dns_search: . # while the bus is stopped, its name must not lead to a machine of your network
    ports: ["127.0.0.1:${KUBUS_PORT:-6443}:6443"]
    healthcheck: {test: "netstat -ltn | grep -q :6443", interval: 5s}

  scheduler:
    <<: *service
    volumes: [scheduler:/var/lib/kubus]

  controllers:
    <<: *service
    volumes: [controllers:/var/lib/kubus]

  nodes:
    <<: *service
    labels: *nodes
    volumes: [nodes:/var/lib/kubus]

networks:
  bus: {internal: true}
  api: {} # Docker publishes no port of an internal network

volumes: {setup: {}, bus: {}, store: {}, gateway: {}, scheduler: {}, controllers: {}, nodes: {}}
