package monitor

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/cluster/fixed"
	"cartwheel/internal/secret"
)

type fakeCluster struct {
	harness.Cluster
	sources Sources
}

func (c fakeCluster) Monitor() Sources { return c.sources }

var secrets = secret.Set{"A": "hunter2"}

// observe watches a node for ten seconds. It returns the run's folder for logs, and the incidents.
func observe(t *testing.T, s Sources) (dir, incidents string) {
	dir, began := t.TempDir(), time.Now()
	c := fakeCluster{fixed.New(map[harness.NodeID]string{"n1": ""}), s}
	m, err := Start(t.Context(), c, crash.Rules{}, StartPoint{Time: began}, secrets)
	if err != nil {
		t.Fatal(err)
	}

	time.Sleep(10 * time.Second)
	all, err := crash.Incidents(m.Finish(t.Context(), dir, began, nil))
	if err != nil {
		t.Fatal(err)
	}

	for _, in := range all {
		incidents += fmt.Sprintf("%s %v-%v line %d; ", in.Type, in.At-in.Lag, in.At, in.Line)
	}
	return dir, incidents
}

func expectFile(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("%s has %q, want %q; %v", filepath.Base(path), got, want, err)
	}
}

func TestTimesComeFromTheEngine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now().Add(time.Hour)
		stamp := func(d time.Duration) string { return now.Add(d).Format(time.RFC3339Nano) + " " }
		dir, got := observe(t, Sources{
			Ahead: func(context.Context) time.Duration { return time.Hour },
			Stamped: func(_ context.Context, _ harness.NodeID, w io.Writer) error {
				_, err := io.WriteString(w, stamp(-time.Minute)+"Aborted\n"+
					stamp(time.Second)+"1999 login hunter2\n"+stamp(2*time.Second)+"Bus error")
				return err
			},
		})
		if want := "fatal 2s-2s line 3; "; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		expectFile(t, filepath.Join(dir, "n1.log"), "Aborted\n1999 login ***\nBus error\n")
		expectFile(t, filepath.Join(dir, "n1.log.times"), "-60000\n1000\n2000\n")
	})
}

func TestPollingFindsWhatIsNew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		second := func() int { return min(int(time.Since(began).Seconds()), 4) }
		dir, got := observe(t, Sources{
			Log: func(_ context.Context, _ harness.NodeID, w io.Writer) error {
				_, err := io.WriteString(w, []string{
					"Aborted\none\n", "Aborted\none\ntwo\nthr", "two\nthree\n", // it slides
					"Bus error\n", "Bus error\nlast", // and is rotated
				}[second()])
				return err
			},
			Process: func(context.Context, harness.NodeID) (Process, error) {
				return Process{IDs: [][]string{{"1"}, {"1", "2"}, {"2"}, {"3"}, {"3"}}[second()]}, nil
			},
		})

		if want := "exit 2s-3s line 5; start 2s-3s line 0; fatal 2s-3s line 5; "; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		expectFile(t, filepath.Join(dir, "n1.log"), "Aborted\none\ntwo\nthree\nBus error\nlast\n")
	})
}

func TestSimulatedLogsHaveTheirOwnTimes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "n1.log")
	const log = "sim: a\ntime=2000-01-01T00:00:01.000Z b\ntime=2000-01-01T00:00:02.250Z c\nsim: d\n"
	if err := errors.Join(os.WriteFile(path, []byte(log), 0o644),
		WriteLineTimesForSimLog(path, time.Date(2000, 1, 1, 0, 0, 2, 0, time.UTC))); err != nil {
		t.Fatal(err)
	}
	expectFile(t, path+TimesExt, "-1000\n-1000\n250\n250\n")
}

func TestUnstampedTakesWritesOfAnySize(t *testing.T) {
	const stamped = "t1 a b\nt2 \nt3 c"
	for cut := range len(stamped) {
		var b strings.Builder
		w := StripTimestamps(&b)
		_, _ = io.WriteString(w, stamped[:cut])
		if _, _ = io.WriteString(w, stamped[cut:]); b.String() != "a b\n\nc" {
			t.Errorf("cut at %d: got %q; want the text without timestamps", cut, b.String())
		}
	}
}

func TestArchiveLeavesOutSecretsAndWhatDoesNotFit(t *testing.T) {
	noise := make([]byte, 200_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	zeros := strings.Repeat("\x00", 1<<20)
	m := &Monitor{secrets: secrets}
	m.Data = func(_ context.Context, _ harness.NodeID, to io.Writer) error {
		w := tar.NewWriter(to)
		for _, f := range [][2]string{
			{"wal", zeros}, {"table", string(noise)}, {"conf", zeros + "hunter2"}, {"meta", "m"},
		} {
			_ = w.WriteHeader(&tar.Header{Name: f[0], Size: int64(len(f[1]))})
			_, _ = io.WriteString(w, f[1])
		}
		return w.Close()
	}

	dir := t.TempDir()
	if err := m.ArchiveDataDir(t.Context(), "n1", dir, 100_000); err != nil {
		t.Fatal(err)
	}

	data, _ := os.ReadFile(filepath.Join(dir, "n1.tar.gz"))
	zip, err := gzip.NewReader(strings.NewReader(string(data)))
	if err != nil || len(data) > 100_000 {
		t.Fatalf("%d bytes, %v; want at most 100000 bytes", len(data), err)
	}

	var names []string
	var last []byte
	for r := tar.NewReader(zip); ; {
		h, err := r.Next()
		if err != nil {
			break
		}
		names = append(names, h.Name)
		last, _ = io.ReadAll(r)
	}

	want := fmt.Sprintf("table (200000 bytes): %v\nconf (1048583 bytes): %v\n", errTooBig, errSecret)
	if fmt.Sprint(names) != "[wal meta LEFT-OUT.txt]" || string(last) != want {
		t.Errorf("got %v, the last with %q; want wal, meta and LEFT-OUT.txt with %q", names, last, want)
	}
}

func TestLogsAreSearchedBeforeTheyAreMasked(t *testing.T) {
	began := time.Now()
	stamp := began.Add(time.Millisecond).Format(time.RFC3339Nano) + " "
	c := fakeCluster{fixed.New(map[harness.NodeID]string{"n1": ""}), Sources{
		Stamped: func(_ context.Context, _ harness.NodeID, w io.Writer) error {
			_, err := io.WriteString(w, stamp+"org.hunter2.TableError: 7\n"+stamp+"hunter2 broke\n")
			return err
		},
		Children: func(ctx context.Context, _ harness.NodeID, report func(Event)) error {
			for _, name := range []string{"hunter2", "probe"} {
				report(Event{Type: crash.ChildExit, Time: began.Add(time.Second), Name: name, Status: "SIGILL"})
			}
			<-ctx.Done()
			return nil
		},
	}}

	rules := crash.Rules{Patterns: []string{"^hunter2"}, Ignore: []string{"^probe ended"}}
	m, err := Start(t.Context(), c, rules, StartPoint{Time: began}, secrets)
	if err != nil {
		t.Fatal(err)
	}

	all, err := crash.Incidents(m.Finish(t.Context(), "", began, nil))
	if err != nil || len(all) != 3 || all[1].Message != "*** broke" || strings.Contains(fmt.Sprint(all), "hunter") {
		t.Errorf("got %+v, %v; want 3 incidents with the secret masked", all, err)
	}
}
