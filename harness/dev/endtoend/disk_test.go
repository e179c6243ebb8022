package endtoend

import (
	"testing"

	"cartwheel/internal/testmark"
)

// loggingStore appends lines to a log, and may replace it by a snapshot every three seconds. Its
// data directory is behind a symbolic link.
const loggingStore = `services:
  kv:
    image: ${STAND_IN}
    ports: ["8000"]
    volumes: [/data]
    environment: {ENGINE: lazy, MODE: "${MODE}"}
    command:
      - python3
      - -c
      - |
        import json, os, runpy, signal, threading, time
        signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
        store = runpy.run_path("/bin/store")["Handler"].serve.__globals__
        values, mode = store["values"], os.environ["MODE"]
        if not os.path.exists("/link"): os.symlink("/data", "/link")
        if os.path.exists("/link/snapshot"): values.update(json.load(open("/link/snapshot")))
        log = open("/link/log", "ab+", 0)
        for line in open("/link/log"):
            try: values.update([json.loads(line)])
            except ValueError: break
        def save(k, v):
            line, end = json.dumps([k, v]).encode() + b"\n", log.seek(0, 2)
            if log.write(line) < len(line):
                if mode != "keeps-partial-record": log.truncate(end)
                raise OSError("short write")
        def snapshot():
            with open("/link/new", "w") as f: json.dump(values, f)
            if mode.startswith("empties"): log.truncate(0)
            os.rename("/link/new", "/link/snapshot")
            log.truncate(0)
        if "recovery" in mode: snapshot()
        def snapshots():
            while "snapshot" in mode:
                time.sleep(3)
                with store["lock"]: snapshot()
        store["save"] = save
        threading.Thread(target=snapshots, daemon=True).start()
        store["server"].serve_forever()
`

func TestFullDisksAndCleanupPointsTellFaultyLogsFromCorrectOnes(t *testing.T) {
	testmark.Slow(t)
	for _, c := range []struct {
		mode, nemesis string
		code          int
		phrase        string
	}{
		{"log", "disk=full", valid, ""},
		{"keeps-partial-record", "disk=full", invalid, "but at the end no read through"},
		{"snapshot", "crash=cleanup", valid, ""},
		{"empties-before-snapshot", "crash=cleanup", invalid, "after truncating log"},
		{"recovery", "crash=recovery --time 5s", valid, ""},
		{"empties-in-recovery", "crash=recovery --time 5s", invalid, "after truncating log at start-up"},
	} {
		t.Run(c.mode, func(t *testing.T) {
			p := newProject(t, map[string]string{"compose.yaml": loggingStore})
			p.env = append(p.env, "MODE="+c.mode)
			p.expect(c.code, testPoints+" --time 15s --settle 10s --nemesis "+c.nemesis, c.phrase)
		})
	}
}
