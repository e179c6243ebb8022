services:
  n1: &node
    build: {context: ., args: [PYTHON_IMAGE]}
    expose: [8001]
    volumes: [/data]
  n2: *node
  n3: *node
