package checker

import (
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/checker/datatype"
)

func TestWritesLostWithDisksAreExcused(t *testing.T) {
	const (
		lost  = "0 put x a ok sees=a token=A acks=n1,n2\n"
		stale = "1 get x ok\n"
		other = "0 put y b ok sees=b token=B acks=n1,n2\n1 get y ok\n"
		first = "fault f1 inject membership replace nodes=n1\nfault f1 heal\n"
		next  = "fault f2 inject membership replace nodes=n2\nfault f2 heal\n"
	)

	recency := Under(Claims{Mode: Strict}, Recency())[0]
	for _, tt := range []struct {
		name, history string
		c             harness.Checker
		want          harness.Verdict
	}{
		{"both copies are gone", lost + first + next + stale, ExceptKeysOnLostDisks(recency), harness.Valid},
		{"one copy is left", lost + first + stale, ExceptKeysOnLostDisks(recency), harness.Invalid},
		{"no disk was lost", lost + stale, ExceptKeysOnLostDisks(recency), harness.Invalid},
		{
			"another key is written later", lost + first + next + stale + other, ExceptKeysOnLostDisks(recency),
			harness.Invalid,
		},
		{
			"another key is never read", lost + first + next + stale + "0 put y b ok\n",
			ExceptKeysOnLostDisks(recency), harness.Valid,
		},
		{
			"only keys of other checkers are read", lost + first + next + stale + other,
			ExceptKeysOnLostDisks(ForKeys("x", func(k string) bool { return k == "x" }, recency)), harness.Valid,
		},
		{
			"final reads count after a rewind",
			"0 into s 1 ok\n" + strings.Replace(first, "replace", "rewind", 1) + "final n2 s holds=\n",
			ExceptAfterDiskLoss(OnlyFinalReads(datatype.Contents(false))), harness.Invalid,
		},
		{
			"a key is written after a rewind",
			strings.Replace(first, "replace", "rewind", 1) + "0 put x a ok at=9s sees=a token=A acks=n1,n2\n" + stale,
			ExceptKeysOnLostDisks(recency), harness.Invalid,
		},
		{
			"a key was written before a rewind", lost + strings.Replace(first, "replace", "rewind", 1) + stale,
			ExceptKeysOnLostDisks(recency), harness.Valid,
		},
		{
			"two disks were lost", "0 into s 1 ok\n" + first + next + "1 get s ok holds=\n",
			ExceptAfterDiskLoss(datatype.Contents(true)), harness.Valid,
		},
		{
			"one disk was lost", "0 into s 1 ok\n" + first + "1 get s ok holds=\n",
			ExceptAfterDiskLoss(datatype.Contents(true)), harness.Invalid,
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := tt.c.Check(t.Context(), checkertest.History(t, tt.history))
			if f.Verdict != tt.want {
				t.Errorf("got %s (%s), want %s", f.Verdict, f.Summary, tt.want)
			}
		})
	}
}

func TestExpiringContents(t *testing.T) {
	const add = "0 into s 1 ok at=10ms\n"
	for _, tt := range []struct {
		name, read string
		want       harness.Verdict
	}{
		{"there in time", "1 get s ok holds=1 at=50ms", harness.Valid},
		{"gone too early", "1 get s ok holds= at=50ms", harness.Invalid},
		{"gone in time", "1 get s ok holds= at=150ms", harness.Valid},
		{"there too long", "1 get s ok holds=1 at=150ms", harness.Invalid},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := checkertest.History(t, add+tt.read)
			c := ExpiringContents(100 * time.Millisecond)
			if f := c.Check(t.Context(), h); f.Verdict != tt.want {
				t.Errorf("got %s (%s), want %s", f.Verdict, f.Summary, tt.want)
			}
			const skew = "fault f1 inject clock bump nodes=n1\n"
			if f := c.Check(t.Context(), checkertest.History(t, add+tt.read+"\n"+skew)); f.Verdict != tt.want {
				t.Errorf("with a later skew: got %s (%s), want %s", f.Verdict, f.Summary, tt.want)
			}
			f := c.Check(t.Context(), checkertest.History(t, skew+add+tt.read))
			if f.Verdict != harness.Valid || !f.Unchecked || f.Exempt["wrong-clock"] != 1 {
				t.Errorf("with wrong clocks: got %+v, want an unchecked finding with one exempt key", f)
			}
		})
	}
}

func TestAmongChecksOnlySelectedKeys(t *testing.T) {
	h := checkertest.History(t, "0 into a 1 ok\n0 into b 1 ok\n1 get a ok holds=1\n1 get b ok holds=\n")
	for key, want := range map[string]harness.Verdict{"a": harness.Valid, "b": harness.Invalid} {
		c := ForKeys("some", func(k string) bool { return strings.HasPrefix(k, key) }, datatype.Contents(true))
		if f := c.Check(t.Context(), h); f.Verdict != want || f.Checker != "some" || c.Name() != "some" {
			t.Errorf("key %s: %s: %s, want %s under the wrapper's name", key, f.Verdict, f.Summary, want)
		}
	}
}
