# The fields for claims, crashes, events and hunts, and the long form of build.
name: shop
promises: eventual
availability: majority
durable-replicas: "{{.Settings.sync}}"
build: {context: dockerfile, dockerfile: Dockerfile, target: shop, args: {VERSION: 1.10}}
port: 8001
data: /var/lib/shop
protocol: redis
settings: {sync: [true, false], flush: [10, 1000]}
vary: {nodes: [3, 5], flush: [10, 1000]}
value-limit: 1MiB
damage: {manual-repair: "https://example.org/repair"}
crashes: {patterns: [BROKEN], ignore: [harmless], exits: [clock offset], logs: [/var/log/shop.log]}
events: {election: became leader}
