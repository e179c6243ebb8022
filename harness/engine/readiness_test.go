package engine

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
	"cartwheel/internal/storeerror"
)

func TestReadinessWaitGivesUpOnPermanentErrors(t *testing.T) {
	died := &bridge.ProtocolError{Rule: bridge.RuleRunsUntilEOF, Problem: "the client ended"}
	refused, lasting := errors.New("connection refused"), storeerror.MarkPermanent(errors.New("EOF"))
	for _, c := range []struct {
		name string
		says func(time.Duration) error
		ends time.Duration // 0: never
		told int           // expected number of messages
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
		{"a client of another protocol", func(d time.Duration) error {
			if d%(2*time.Second) == 0 {
				return errors.New("BadStatusLine('')")
			}
			return errors.New("connection reset by peer")
		}, 12 * time.Second, 1},
		{"a node without peers", func(time.Duration) error { return errors.New("no quorum") }, 31 * time.Second, 1},
		{"a node that fails every read", func(time.Duration) error { return lasting }, 61 * time.Second, 2},
		{"a node that does so between restarts", func(d time.Duration) error {
			if d%(50*time.Second) == 0 {
				return refused
			}
			return lasting
		}, 0, 4},
		{"a store that has ended", func(d time.Duration) error {
			if d < 3*time.Second {
				return refused
			}
			return fmt.Errorf("%w with status 1", harness.ErrEnded)
		}, 3 * time.Second, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				told, ended, began := 0, time.Duration(0), time.Now()
				p := readinessWaiter{
					checksClient: true,
					note:         func(string, ...any) { told++ },
					giveUp:       func() { ended = time.Since(began) },
				}
				for ; ended == 0 && time.Since(began) < 2*time.Minute; time.Sleep(time.Second) {
					p.onNotReady(&NotReady{Node: "n1", Err: c.says(time.Since(began))})
				}
				if ended != c.ends || told != c.told {
					t.Errorf("ended after %v, told %d times; want %v and %d", ended, told, c.ends, c.told)
				}
			})
		})
	}
}

func TestOnlyARaisedStartupLimitOutwaitsAnUnreadableSuccess(t *testing.T) {
	unreadable := storeerror.MarkUnreadableSuccess(errors.New("status 200 {}"))
	for _, raised := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := readinessWaiter{startupStated: true, startupRaised: raised, note: t.Logf, giveUp: func() {}}
			for range 12 {
				w.onNotReady(&NotReady{Node: "n1", Err: unreadable})
				time.Sleep(time.Second)
			}
			if w.gaveUp == raised {
				t.Errorf("raised: %t, gave up: %t; want the opposite", raised, w.gaveUp)
			}
		})
	}
}

func TestNodeLogTailIsTheEndOfTheLog(t *testing.T) {
	long := strings.Repeat("ping\npong\n", 1000)
	for _, c := range []struct{ name, log, want string }{
		{"some lines", "one\ntwo\n", ":\n  one\n  two"},
		{"many lines", long + "no licence\n", strings.Repeat("\n  ping\n  pong", logTailLines/2-1) + "\n  no licence"},
		{"one line many times", "started\n" + strings.Repeat("no quorum\n", 50), ":\n  started\n  no quorum"},
		{"nothing", "\n", "n1 has printed nothing"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, "logs", "n1.log")
			if err := errors.Join(os.Mkdir(filepath.Dir(path), 0o755),
				os.WriteFile(path, []byte(c.log), 0o644)); err != nil {
				t.Fatal(err)
			}
			got := nodeLogTail(dir, "n1")
			if !strings.HasSuffix(got, c.want) || strings.Count(got, "\n") > logTailLines {
				t.Errorf("got %q, want %q in the end", got, c.want)
			}
		})
	}

	if got := nodeLogTail(t.TempDir(), "n1"); got != "there is no log of n1" {
		t.Errorf("got %q, want \"there is no log of n1\"", got)
	}
}
