services:
  a: &node {image: "shop:1", expose: [8001], volumes: [/data]}
  b: *node
  c: *node
