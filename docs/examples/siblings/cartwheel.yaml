name: siblings
module: .
command: [siblings, "-name={{.Node}}", '-nodes={{list "NODE=ADDRESS:8080"}}', "-w={{.Settings.w}}"]
port: 8080
data: /data
settings:
  w: ["1", "2"] # the write quorum; with 1, a node that is alone still takes writes

promises: siblings
replication: {n: 3, w: 1, sloppy: true, converges: true}
settle: 10s

protocol: http
api:
  get: {call: "GET /kv?key=$key", siblings: siblings, value: value, context: context}
  put: {call: "PUT /kv?key=$key", body: {value: $value, context: $context}}
  delete: {call: "DELETE /kv?key=$key", body: {context: $context}}
  get-local: {call: "GET /local?key=$key", siblings: siblings, value: value, context: context}
  owners: {call: "GET /owners?key=$key", nodes: owners}
