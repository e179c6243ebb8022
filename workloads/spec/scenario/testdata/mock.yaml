name: mock
port: 80
protocol: http
promises: linearizable
settle: 1s
api:
  get: {call: GET /kv/$key, value: $body}
  put: {call: PUT /kv/$key, body: $value}
