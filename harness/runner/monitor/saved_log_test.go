package monitor

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/cluster/fixed"
)

func TestFloodIsNamedAndCappedButSearchedInFull(t *testing.T) {
	dir, began := t.TempDir(), time.Now()
	stamp := func(d time.Duration) string { return began.Add(d).Format(time.RFC3339Nano) + " " }
	flood := strings.Repeat(stamp(time.Second)+strings.Repeat("z", 1<<16-1)+"\n", 17<<4)
	c := fakeCluster{fixed.New(map[harness.NodeID]string{"n1": ""}), Sources{
		Stamped: func(_ context.Context, _ harness.NodeID, w io.Writer) error {
			_, err := io.WriteString(w, flood+stamp(time.Second)+"Aborted\n"+stamp(time.Minute)+"up\n"+
				flood+stamp(time.Minute)+"Bus error\n")
			return err
		},
	}}

	m, err := Start(t.Context(), c, crash.Rules{}, StartPoint{Time: began}, secrets)
	if err != nil {
		t.Fatal(err)
	}

	h := m.Finish(t.Context(), dir, began, nil)
	found, _ := crash.Incidents(h)
	saved, err := os.ReadFile(filepath.Join(dir, "n1.log"))
	if err != nil || len(saved) > 2*headAndTailBytesMax || len(found) != 2 {
		t.Fatalf("saved %d bytes, and found %d crashes: %v; want at most %d, and 2",
			len(saved), len(found), err, 2*headAndTailBytesMax)
	}

	lines := strings.Split(string(saved), "\n")
	for i, want := range []string{"[cartwheel left out 35 lines here]", "Bus error"} {
		if got := lines[found[i].Line-1]; got != want {
			t.Errorf("%s points to %.40q, want %q", found[i].Message, got, want)
		}
	}

	warnings := crash.Checker().Check(t.Context(), h).Warnings
	if len(warnings) != 1 || !strings.HasPrefix(warnings[0], "n1 flooded its log with 34 MiB") {
		t.Errorf("got the warnings %q, want one about 34 MiB from n1", warnings)
	}
}
