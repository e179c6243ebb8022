package program

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"cartwheel/harness"
)

func TestOnlyTheVerdictThatAChildAddsIsRead(t *testing.T) {
	results := filepath.Join(t.TempDir(), "[new]")
	t.Setenv("CARTWHEEL_TIME", "1s")
	test := func(script string) (harness.Result, error) { // the script gets "--results" as $0
		return RunChildTest(t.Context(), CommandWithoutEnvConfig(t.Context(), "sh", "-c", script), results)
	}
	res, err := test(`test -z "$CARTWHEEL_TIME" && mkdir -p "$1/cart-1" &&
		echo '{"verdict":"invalid"}' >"$1/cart-1/verdict.json"; exit 1`)
	if err != nil || res.Verdict != harness.Invalid || res.Dir != filepath.Join(results, "cart-1") {
		t.Errorf("got %+v, %v; want the invalid result in cart-1", res, err)
	}

	if res, err := test(`echo panic: boom; exit 2`); err == nil || !strings.Contains(err.Error(), "panic: boom") {
		t.Errorf("a crash: got %+v, %v; want an error with the panic", res, err)
	}
	if _, err := test(`exit 254`); !errors.Is(err, ErrUsage) {
		t.Errorf("wrong usage: got %v; want ErrUsage", err)
	}
}

// cancelOnWrite ends a context as soon as a child has printed something.
type cancelOnWrite context.CancelFunc

func (cancel cancelOnWrite) Write(p []byte) (int, error) {
	cancel()
	return len(p), nil
}

func TestChildIsInterruptedIfOnlyItsParentGetsASignal(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	const script = `trap 'exit 2' TERM; echo started; while sleep 0.1; do :; done`

	got, err := RunInOtherBuild(ctx, cancelOnWrite(cancel), io.Discard, "sh", "-c", script)
	if got != harness.Unknown || err != nil {
		t.Errorf("got %q, %v; want the verdict with which the child ends after a signal", got, err)
	}
}
