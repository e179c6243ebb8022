package endtoend

import "testing"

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
