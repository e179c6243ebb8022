name: s3
about: any store with the API of Amazon S3, in a compose file or on nodes that already run
promises: eventual # for read-after-write consistency, pass --promises quorum
listings: {promises: "{{.Settings.listings}}", ordered: true}
tried: MinIO, and Swift 2.30.1 with its middleware for the S3 API
port: 9000
protocol: s3
direct: true
timeout: 5s
settings:
  listings: [eventual, quorum]
  if-match: ["on", "off"]
  if-none-match: ["on", "off"]
meanings:
  listings: with "quorum", a listing must show every write that was acknowledged before it began
  if-match: whether the store supports puts with If-Match, which the client uses for cas
  if-none-match: whether the store supports puts with If-None-Match, for put-if-absent
