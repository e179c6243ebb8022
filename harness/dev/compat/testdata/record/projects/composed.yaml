# The long form of compose.
name: shop
promises: eventual
compose: {files: [compose/compose.yaml, more.yaml], services: [a, b], without: [proxy]}
port: 8001
data: /data
protocol: redis
