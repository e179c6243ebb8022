package crash

import "testing"

func TestCrashIsNamedAfterTheStoresOwnFunction(t *testing.T) {
	const (
		head   = "panic: x\n\ngoroutine 3 [running]:\n"
		logged = "log.Panicf({0x4b, 0x1}, {0x0})\n\t/usr/local/go/src/log/log.go:439 +0x65\n"
		zap    = "go.uber.org/zap.(*Logger).Panic(0xc0)\n\tgo.uber.org/zap@v1.2.0/logger.go:2 +0x5\n"
		raft   = "go.etcd.io/raft.(*raftLog).commitTo(0xc0)\n\tgo.etcd.io/raft@v3.0.0/log.go:2\n"
		locked = "sync.(*Mutex).Unlock(...)\n\tsync/mutex.go:65\n"
		own    = "example.com/db/wal.(*Log).cut.func2()\n\t/src/wal/log.go:7 +0x1\n"
	)
	for _, row := range [][2]string{
		{goPanic, "main.compact"},
		{head + logged + own, "wal.(*Log).cut"},
		{head + locked + own, "wal.(*Log).cut"},
		{head + zap + raft + own, "wal.(*Log).cut"},
		{head + zap + raft, "raft.(*raftLog).commitTo"},
		{head + "main.must(...)\n\t/a/b.go:3\n" + own, "wal.(*Log).cut"},
		{pythonMain, "node.main"},
		{tracebackHeader + "\n  File \"/a/db.py\", line 3, in load\n    json.loads(x)\n" +
			"  File \"/usr/lib/python3.11/json/decoder.py\", line 9, in decode\nValueError: x\n", "db.load"},
		{"Exception in thread \"io\" java.lang.IllegalStateException: x\n" +
			"\tat java.base/java.util.ArrayList.get(ArrayList.java:4)\n" +
			"\tat a.db.B.lambda$c$12(B.java:7)\n", "a.db.B.lambda$c"},
		{"thread 'main' panicked at src/wal.rs:4:5:\nindex 12 is out\n", "wal.rs: index # is out"},
		{"thread 'main' panicked at src/wal.rs:4:5:\nx\nstack backtrace:\n   0: rust_begin_unwind\n" +
			"   1: core::panicking::panic_fmt\n   2: db::wal::cut\n", "db::wal::cut"},
		{"db: wal.c:31: append: Assertion `n > 0' failed.\n", "append"},
		{"db: wal.cc:31: void Wal::cut(int): Assertion `n > 0' failed.\n", "Wal::cut"},
		{"==9==ERROR: AddressSanitizer: heap-use-after-free on address 0x6\n" +
			"    #0 0x4f in __asan_memcpy\n    #1 0x4f in put /a/t.cc:5:3\n", "put"},
		{"=CRASH REPORT==== 1-May-2026 ===\n    in function  kv:put/2 (src/kv.erl, line 17)\n", "kv:put/2"},
		{"Segmentation fault\n", ""},
	} {
		if got := scan(Rules{}, true, nil, row[0]); len(got) != 1 || got[0].Function != row[1] {
			t.Errorf("want %q, got %+v", row[1], got)
		}
	}
}
