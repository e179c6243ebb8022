x-store: &store
  image: ${PYTHON_IMAGE:-python:3-slim}
  init: true
  entrypoint: [python3, /store.py]
  configs: [store.py]

services:
  gateway:
    <<: *store
    command: gateway storage1:9000 storage2:9000 storage3:9000
    ports: ["8000:8000"]
  storage1: &storage
    <<: *store
    command: storage
    environment: [SYNC]
    volumes: [/data]
  storage2: *storage
  storage3: *storage

configs:
  store.py: {file: store.py}
