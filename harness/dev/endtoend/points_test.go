package endtoend

import (
	"fmt"
	"testing"

	"cartwheel/internal/testmark"
)

const testPoints = testStandIn + " --compose compose.yaml --workload unique --time 5s " +
	fastFaults

func TestCorrectStoreSurvivesCrashPointsAndStalls(t *testing.T) {
	for _, nemesis := range []string{"crash=call", "stall"} {
		t.Run(nemesis, func(t *testing.T) {
			p := newProject(t, map[string]string{"compose.yaml": `services:
  kv: {image: "${STAND_IN}", ports: ["8000"], volumes: [/data]}
`})
			p.expect(valid, testPoints+" --nemesis "+nemesis)
		})
	}
}

// The store answers a write and logs it at once in another thread, so a kill seldom loses it.
func TestCrashPointFindsAnAnswerBeforeTheWrite(t *testing.T) {
	p := newProject(t, map[string]string{"compose.yaml": `services:
  kv:
    image: ${STAND_IN}
    ports: ["8000"]
    volumes: [/data]
    environment: {ENGINE: dsync}
    command:
      - python3
      - -c
      - |
        import concurrent.futures, runpy
        store = runpy.run_path("/bin/store")["Handler"].serve.__globals__
        save, writer = store["save"], concurrent.futures.ThreadPoolExecutor(1)
        store["save"] = lambda k, v: writer.submit(save, k, v)
        store["server"].serve_forever()
`})
	p.expect(invalid, testPoints+" --nemesis crash=call --writes 90 --settle 5s", "writing journal")
}

// Each node sends its writes to the others, and answers if a quorum has them. Reads ask all nodes.
// The faulty store removes its file before it renames the new one.
func TestDegradedCrashFindsARemovalBeforeARename(t *testing.T) {
	testmark.Slow(t)

	const compose = `x-node: &node
  image: ${STAND_IN}
  ports: ["8000"]
  volumes: [/data]
  environment: {ENGINE: rename, FAULTY: "%s", QUORUM: "%d"}
  command:
    - python3
    - -c
    - |
      import http.client, os, runpy
      store = runpy.run_path("/bin/store")["Handler"].serve.__globals__
      handler, rename = store["Handler"], os.rename

      def remove_and_rename(new, old):
          if os.environ["FAULTY"] and os.path.exists(old):
              os.remove(old)
          rename(new, old)

      def ask(node, method, path, body):
          try:
              c = http.client.HTTPConnection(node, 8000, timeout=0.5)
              c.request(method, path, body, {"Local": "1"})
              r = c.getresponse()
              return [(r.status, r.read())]
          except (OSError, http.client.HTTPException):
              return []

      def coordinate(self):
          if self.headers["Local"]:
              return self.serve()
          body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
          replies = [r for n in ("kv1", "kv2", "kv3") for r in ask(n, self.command, self.path, body)]
          status, answer = min(replies) if len(replies) >= int(os.environ["QUORUM"]) else (503, b"")
          self.send_response(status)
          self.send_header("Content-Length", len(answer))
          self.end_headers()
          self.wfile.write(answer)

      os.rename, handler.do_GET, handler.do_PUT = remove_and_rename, coordinate, coordinate
      store["server"].serve_forever()
services: {kv1: *node, kv2: *node, kv3: *node}
`
	const test = testPoints + " --promises eventual --nemesis crash=degraded --time 3s --settle 5s"

	t.Run("correct", func(t *testing.T) {
		newProject(t, map[string]string{"compose.yaml": fmt.Sprintf(compose, "", 2)}).expect(valid, test)
	})
	t.Run("faulty", func(t *testing.T) {
		p := newProject(t, map[string]string{"compose.yaml": fmt.Sprintf(compose, "yes", 2)})
		p.expect(invalid, test, "after removing all")
	})
	t.Run("needs all nodes", func(t *testing.T) {
		p := newProject(t, map[string]string{"compose.yaml": fmt.Sprintf(compose, "", 3)})
		p.expect(unknown, test, "no write succeeded while one node was down")
	})
}
