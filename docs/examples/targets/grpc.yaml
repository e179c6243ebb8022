# The reference store, tested only through its gRPC API, as any other store would be.
name: grpc-store
module: ../../../store/cmd/cartwheeld
command: [grpc-store, "--id={{.Node}}", '--members={{list "NODE=ADDRESS:7070"}}', "--listen=:7070", --data=/data]
environment: {CARTWHEELD_ALLOW_UNAUTHENTICATED: "true"}
port: 7070
data: /data
promises: siblings

protocol: grpc
api: # the server has reflection, so no .proto file is named
  collects: true
  get:
    call: KV/Get
    body: {key: $key}
    siblings: versions
    value: value
    tombstone: tombstone
    context: context
  put:
    call: KV/Put
    body: {key: $key, value: $value, context: $context, write_id: $id}
  delete:
    call: KV/Delete
    body: {key: $key, context: $context, write_id: $id}
