package launch_test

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
	"cartwheel/harness/engine"
	"cartwheel/harness/suite"
	"cartwheel/harness/target/thirdparty"
)

func TestStartupWaitsForASlowStoreButNotForAMissingSchema(t *testing.T) {
	const prepare, startup = "\n  make tables", "more than 5m0s to start, raise --startup"
	for _, c := range []struct {
		says         string
		until, takes time.Duration // how long the node returns the error; expected wait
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
			m, began := newWriteLosingStore(), time.Now()
			works := m.Store.Protocol
			m.Store.Prepare = []string{"make tables"}
			m.Store.Protocol = thirdparty.NewDriverProtocol(harness.Abilities{Can: harness.Functions()},
				func(ctx context.Context, h thirdparty.Hello) (harness.Client, error) {
					if time.Since(began) < c.until {
						return nil, errors.New(c.says)
					}
					return works.Open(ctx, h)
				})
			_, err := run(t.Context(), suite.Config{
				Nemesis: "none", Time: time.Second / 2,
			}, m)
			if took := time.Since(began).Truncate(time.Second); took != c.takes ||
				(err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("%s: after %v: %v, want %q after %v", c.says, took, err, c.want, c.takes)
			}
		})
	}
}

// A target file's templates are evaluated for every node and setting. Errors do not mention Go
// types.
func TestTargetFileErrorsAreReportedBeforeTheRun(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{
			"behind an if", `command: ['{{if ne .Number 1}}{{.Frist}}{{end}}']`,
			"line 2: command: <.Frist>: can't evaluate field Frist\n",
		},
		{"the last node", `command: ['{{if eq .Number 5}}{{.Frist}}{{end}}']`, "can't evaluate field Frist\n"},
		{
			"the second value",
			"settings: {reads: [all, one]}\ncommand: ['{{if eq .Settings.reads " +
				"\"one\"}}{{.Frist}}{{end}}']", "can't evaluate field Frist\n",
		},
		{"a word as a number", "data: /data\nport: seven", `line 3: port: want a whole number, not "seven"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "store.yaml")
			text := "name: mine\n" + c.text + "\nimage: mine\nnodes: 5\nprotocol: redis\n"
			if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
			if err := check(suite.Config{Target: path}); !errors.Is(err, engine.ErrInvalid) ||
				!strings.Contains(err.Error()+"\n", c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}
