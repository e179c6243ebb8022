x-node: &node
  build: .
  healthcheck: {test: [CMD, /store, ping, "localhost:8001"]}
x-env: &env {NODES: "a:8001,second:8001,c:8003", PORT: 8001, SYNC: "${SYNC:-yes}"}
services:
  a:
    <<: *node
    environment: *env
    ports: ["8001:8001"]
    volumes: ["first:/data"]
  b:
    <<: *node
    container_name: second
    environment: *env
    volumes: ["./data/b:/data", "./Dockerfile:/etc/store.conf:ro"]
    depends_on: {a: {condition: service_healthy}}
  c:
    build: .
    environment: {<<: *env, PORT: 8003}
    expose: [8003]
    volumes: ["/data"]
  setup:
    build: .
    entrypoint: [/store, ping, "second:8001"]
    depends_on: {b: {condition: service_healthy}}
volumes:
  first:
