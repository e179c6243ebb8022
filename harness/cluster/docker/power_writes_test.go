package docker

import (
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
)

func TestRecordsAreToldFromOtherWrites(t *testing.T) {
	key := harness.NewKeyPrefix(time.Now()) + "k1"

	// A file with "*" has keys in it.
	for _, c := range []struct{ inside, outside, want string }{
		{"/data/app.log", "/tmp/" + key, "outside"},
		{"/data/app.log*", "/tmp/63776d623031323334352d6b31", "outside"},
		{"/data/meta", "/var/lib/kv/records.log*", "outside"},
		{"/data/shard1*", "/mnt/shard2*", "outside"},
		{"/data/app.log*", "/var/lib/kv/encrypted", "maybe"},
		{"/data/app.log*", "/tmp/kv.log*", "maybe"},
		{"/data/app.log", "/var/log/kv/table*", "maybe"},
		{"/data/requests.txt*", "/run/kv/table", "maybe"},
		{"/data/meta", "/tmp/kv.log*", "maybe"},
		{"/data/meta", "/srv/compressed", "maybe"},
		{"/data/table*", "/tmp/app.log* /etc/sentinel.conf /tmp/snapshot.db*", "inside"},
		{"/data/000003.log*", "/tmp/app.log* /tmp/status", "inside"},
		{"/data/encrypted", "/var/tmp/supervisord.log /var/log/kv/access.log*", "inside"},
		{"/data/kv.log*", "/var/log/kv.log* /run/kv.pid /tmp/hsperfdata_kv/1", "inside"},
		{"/data/commitlog/CommitLog-7-1.log", "/opt/kv/logs/gc.log.0.current /var/log/kv/data.log", "inside"},
	} {
		var out strings.Builder
		for side, files := range map[string]string{"inside": c.inside, "outside": c.outside} {
			for file := range strings.FieldsSeq(files) {
				file, hasKeys := strings.CutSuffix(file, "*")
				if out.WriteString(side + " " + file + "\x00"); hasKeys {
					out.WriteString("keys " + file + "\x00")
				}
			}
		}

		w, got := summarizeUndroppableWrites(out.String()), "inside"
		if w.recordsOutside {
			got = "outside"
		} else if w.mayBeOutside {
			got = "maybe"
		}
		if got != c.want || got != "inside" && w.outside == "" {
			t.Errorf("%s on the disk, %s outside: got %s in %q, want %s", c.inside, c.outside, got, w.outside, c.want)
		}
	}
}
