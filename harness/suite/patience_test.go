package suite

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/target"
)

func TestPatienceEndsWhereWaitingIsOfNoUse(t *testing.T) {
	died := &bridge.Broken{Rule: bridge.Stays, Problem: "the client ended"}
	refused := errors.New("connection refused")
	for _, c := range []struct {
		name string
		says func(time.Duration) error
		ends time.Duration // 0: never
		told int           // in the two minutes, or until then
	}{
		{"a store that is slow", func(time.Duration) error { return refused }, 0, 4},
		{"a client that dies", func(time.Duration) error { return died }, 11 * time.Second, 1},
		{"a client that dies now and then", func(d time.Duration) error {
			if d%(8*time.Second) == 0 {
				return refused
			}
			return died
		}, 0, 4},
		{"a client that waits for the store", func(time.Duration) error {
			return errors.Join(died, context.DeadlineExceeded)
		}, 0, 4},
		{"a store that has ended", func(d time.Duration) error {
			if d < 3*time.Second {
				return refused
			}
			return fmt.Errorf("%w with status 1", docker.ErrEnded)
		}, 3 * time.Second, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				told, ended, began := 0, time.Duration(0), time.Now()
				p := patience{
					note:   func(string, ...any) { told++ },
					giveUp: func() { ended = time.Since(began) },
				}
				for ; ended == 0 && time.Since(began) < 2*time.Minute; time.Sleep(time.Second) {
					p.waiting(&target.NotReady{Node: "n1", Err: c.says(time.Since(began))})
				}
				if ended != c.ends || told != c.told {
					t.Errorf("ended after %v, told %d times; want %v and %d", ended, told, c.ends,
						c.told)
				}
			})
		})
	}
}

func TestASlowStoreIsAwaitedAndAnUnpreparedOneIsNot(t *testing.T) {
	const prepare, startup = "\n  make tables", "more than 5m0s to start, raise --startup"
	for _, c := range []struct {
		says         string
		until, takes time.Duration // until when the node says so; when the run ends or begins
		want         string
	}{
		{"connection refused", 4 * time.Minute, 4 * time.Minute, ""},
		{"connection refused", time.Hour, 5 * time.Minute, startup},
		{"keyspace cartwheel does not exist", 5 * time.Second, 5 * time.Second, ""},
		{"keyspace cartwheel does not exist", time.Hour, 10 * time.Second, prepare},
		{"status 404: Unknown bucket type: siblings", time.Hour, 10 * time.Second, prepare},
		{"look for the class Cartwheel: status 404: ", time.Hour, 10 * time.Second, prepare},
		{`relation "cells" does not exist`, time.Hour, 10 * time.Second, prepare},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, began := made(), time.Now()
			works := m.Store.Protocol
			m.Store.Prepare = []string{"make tables"}
			m.Store.Protocol = target.Clients(harness.Abilities{Can: harness.Functions()},
				func(ctx context.Context, h target.Hello) (harness.Client, error) {
					if time.Since(began) < c.until {
						return nil, errors.New(c.says)
					}
					return works.Open(ctx, h)
				})
			_, err := Run(t.Context(), Knobs{
				Store: m.Store, There: m.There, Nemesis: "none", Time: time.Second / 2,
			}, Hooks{})
			if took := time.Since(began).Truncate(time.Second); took != c.takes ||
				(err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("%s: after %v: %v", c.says, took, err)
			}
		})
	}
}

func TestLastWordsAreTheEndOfTheLog(t *testing.T) {
	long := strings.Repeat("line\n", 2000)
	for _, c := range []struct{ name, log, want string }{
		{"some lines", "one\ntwo\n", ":\n  one\n  two"},
		{"many lines", long + "no licence\n", strings.Repeat("\n  line", lastLines-1) +
			"\n  no licence"},
		{"nothing", "\n", "n1 has printed nothing"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, "logs", "n1.log")
			if err := errors.Join(os.Mkdir(filepath.Dir(path), 0o755), os.WriteFile(path,
				[]byte(c.log), 0o644)); err != nil {
				t.Fatal(err)
			}
			got := lastWords(dir, "n1")
			if !strings.HasSuffix(got, c.want) || strings.Count(got, "\n") > lastLines {
				t.Errorf("got %q, want %q in the end", got, c.want)
			}
		})
	}
	if got := lastWords(t.TempDir(), "n1"); got != "there is no log of n1" {
		t.Errorf("got %q", got)
	}
}

// A file is tried for each of its nodes and settings, and says what is wrong with it in words that
// are not Go's.
func TestFilesOfStoresTellTheirMistakesBeforeTheRun(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{
			"behind an if", `command: ['{{if ne .Number 1}}{{.Frist}}{{end}}']`,
			"line 2: command: <.Frist>: can't evaluate field Frist\n",
		},
		{
			"the last node", `command: ['{{if eq .Number 5}}{{.Frist}}{{end}}']`,
			"can't evaluate field Frist\n",
		},
		{
			"the second value",
			"settings: {reads: [all, one]}\ncommand: ['{{if eq .Settings.reads \"one\"}}{{.Frist}}{{end}}']", "can't evaluate field Frist\n",
		},
		{"a word as a number", "data: /data\nport: seven", "line 3: seven: want a whole number\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "store.yaml")
			text := "name: mine\n" + c.text + "\nimage: mine\nnodes: 5\nprotocol: redis\n"
			if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
			if err := Check(Knobs{Target: path}); !errors.Is(err, ErrKnobs) ||
				!strings.Contains(err.Error()+"\n", c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}
