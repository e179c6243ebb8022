package endtoend

import (
	"strings"
	"testing"
)

const (
	testEvidence  = testStandIn + " --compose compose.yaml --workload unique " + fastFaults
	testPowerData = testEvidence + " --nemesis power --data /data"
)

// patchedProject has one node, which runs Python code before it serves.
func patchedProject(t *testing.T, environment, code string) project {
	t.Helper()
	return newProject(t, map[string]string{"compose.yaml": `services:
  kv:
    image: ${STAND_IN}
    ports: ["8000"]
    volumes: [/data]
    environment: {` + environment + `}
    command:
      - python3
      - -uc
      - |
        import mmap, os, runpy, threading
        store = runpy.run_path("/bin/store")["Handler"].serve.__globals__
        ` + strings.ReplaceAll(code, "\n", "\n        ") + `
        store["server"].serve_forever()
`})
}

func TestPowerLossNeedsWritesUnderLoad(t *testing.T) {
	p := newProject(t, map[string]string{"compose.yaml": `services:
  kv:
    image: ${STAND_IN}
    ports: ["8000"]
    environment: {ENGINE: lazy, DIR: /kv}
    command: [sh, -c, "echo 1 >/data/version; exec store"]
`})
	p.expect(unknown, testPowerData, "keeps records", "--data", `in "/kv"`)
}

func TestPowerLossThatReachesOnlyALogIsNotVerified(t *testing.T) {
	p := patchedProject(t, "ENGINE: lazy, DIR: /kv", `
log, save = open("/data/requests.log", "a", 1), store["save"]
store["save"] = lambda k, v: (save(k, v), print("put", k, file=log))`)
	p.expect(unknown, testPowerData, `was not verified: the store keeps records in "/kv"`)
}

func TestPowerLossNamesTheWritesThatItCannotDrop(t *testing.T) {
	p := patchedProject(t, "DIR: /data", `
fd, save = os.open("/data/page", os.O_CREAT | os.O_RDWR | os.O_DIRECT), store["save"]
status = os.open("/tmp/status", os.O_CREAT | os.O_RDWR)
store["save"] = lambda k, v: (save(k, v), os.pwrite(fd, mmap.mmap(-1, 4096), 0), os.pwrite(status, b"up", 0))`)
	p.expect(valid, testPowerData, `not test the direct writes in "/data"`, `not test the writes in "/tmp"`)
}

func TestSilentDeathOfAWorkerIsACrash(t *testing.T) {
	p := patchedProject(t, "", `
def supervise():
    while True:
        os.spawnlp(os.P_WAIT, "sh", "sh", "-c", "sleep 1; kill -SEGV $$$$")
threading.Thread(target=supervise).start()`)
	p.expect(invalid, testEvidence, "sh ended with SIGSEGV")
}

func TestCrashReportWithoutADeathIsAWarning(t *testing.T) {
	p := patchedProject(t, "", `
save = store["save"]
store["save"] = lambda k, v: (save(k, v), print("Aborted"))`)
	p.expect(valid, testEvidence, "logged an exception and went on")
}
