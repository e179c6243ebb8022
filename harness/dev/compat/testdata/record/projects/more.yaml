services:
  proxy: {image: "proxy:1", network_mode: host}
