package endtoend

import "testing"

const testCompose = testStandIn + " --compose . "

func TestComposeRolesAreObserved(t *testing.T) {
	p := newProject(t, map[string]string{"compose.yaml": `
x-common: &common
  image: ${STAND_IN}
  command: [sh, -c, 'sleep 1; [ -n "$$JOB" ] || exec store']
services:
  kv1:
    <<: *common
    ports: ["8000"]
    network_mode: bridge
    healthcheck: {test: "curl -f localhost:8000 2>/dev/null || exit 1"}
  kv2: {<<: *common, environment: {UPSTREAM: "kv1:8000"}, depends_on: [kv1]}
  job: {<<: *common, environment: {JOB: 1}, depends_on: [kv2]}
  console: {<<: *common, command: sleep infinity}
`})
	p.expect(valid, testCompose, "kv2 is n2", "job is a set-up container", "console will not exit",
		"warning: kv1 counts as ready")
}

func TestComposeDataIsWhereTheNodeWrites(t *testing.T) {
	p := newProject(t, map[string]string{
		"n1/kv.db": "the store cannot open this", "src/start": "#!/bin/sh\nexec store\n",
		"compose.yaml": `services:
  kv:
    image: ${STAND_IN}
    user: "999"
    command: /opt/db/start
    environment: {DIR: /store}
    volumes: ["./src:/opt/db", "./n1:/store", /data]
`,
	})
	p.expect(valid, testCompose, "port 8000, data in /store; /store starts empty")
}

func TestComposeStartEndsAtItsDeadline(t *testing.T) {
	p := newProject(t, map[string]string{"compose.yaml": `services:
  job: {image: "${STAND_IN}", command: sleep infinity}
  kv:
    image: ${STAND_IN}
    ports: ["8000"]
    depends_on: {job: {condition: service_completed_successfully}}
`})
	p.expect(unknown, testCompose+"--startup 2s", "service job: after 2s (--startup)")
}

// The client reports a missing keyspace until cqlsh has run in the node.
func TestComposeCreatesTheSchemaOfABuiltInStore(t *testing.T) {
	p := newProject(t, map[string]string{"compose.yaml": `services:
  kv:
    image: ${STAND_IN}
    environment: {PORT: 9042}
    configs: [{source: cqlsh, target: /bin/cqlsh, mode: 0755}]
  others: {image: "${STAND_IN}", scale: 2, environment: {PORT: 9042, UPSTREAM: "kv:9042"}}
configs:
  cqlsh:
    content: |
      #!/usr/bin/python3
      import http.client
      c = http.client.HTTPConnection("127.0.0.1:9042")
      c.request("PUT", "/kv/schema", "yes")
      c.getresponse()
`, "strict.py": `#!/usr/bin/python3
head, loop = open("client.py").read().split("\nhello =")
exec(head)
def do(store, op, do=do):
    if "siblings" in do(store, {"f": "get", "key": "schema"}):
        return do(store, op)
    return {"kind": "fail", "error": "keyspace cartwheel does not exist"}
exec("hello =" + loop)
`})
	p.expect(valid, testCompose+"--target cassandra --client ./strict.py --quiescent true "+
		"--service kv --service others", "created the schema")
}
