package apiclient

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

const (
	firstVisibilityWait = 200 * time.Millisecond
	visibilityPollPause = 50 * time.Millisecond
	writeTriesMax       = 3

	// confirmingRepeats is how often an answer must recur if no read can confirm its meaning.
	confirmingRepeats = 4

	trialValuePrefix = "v0trial"
	trialTTL         = time.Hour

	trialPageLimit, trialPagesMax = 2, 50
)

// A keyTrial observes the answers for one key through one node. An acknowledgement counts only if a
// read then shows the write, because a healthy follower may refuse writes, too.
type keyTrial struct {
	client         *Client
	key            string
	token          []byte // of the last read
	puts           int
	hasValue       bool
	visibilityWait time.Duration // how long a write may take to show
	observations   []observation
}

// tryWrites does each kind of write, and reports whether it could create the key.
func (t *keyTrial) tryWrites(ctx context.Context) bool {
	for t.visibilityWait = firstVisibilityWait; !t.write(ctx, harness.Put); t.visibilityWait *= 2 {
		if !ctxtime.Sleep(ctx, firstVisibilityWait) {
			return false
		}
	}

	// A store may refuse any further write, or lose it by a bug.
	t.writeWithRetries(ctx, harness.Put)

	abilities := t.client.api.Abilities()
	if abilities.Has(harness.Delete) && t.writeWithRetries(ctx, harness.Delete) {
		t.repeat(ctx, harness.Op{F: harness.Get, Key: t.key}, outcomeMissing)
		t.repeat(ctx, harness.Op{F: harness.GetLocal, Key: t.key}, outcomeMissing)
		t.repeat(ctx, harness.Op{F: harness.Delete, Key: t.key, Context: t.token}, outcomeAcknowledged)
		t.writeWithRetries(ctx, harness.Put)
	}

	if abilities.Has(harness.PutTTL) {
		t.writeWithRetries(ctx, harness.PutTTL)
	}

	if abilities.Contexts {
		t.token = nil // this makes a sibling
		t.write(ctx, harness.Put)
	}
	return true
}

// tryValues overwrites the key with unusual values, and each of those in turn, because an
// acknowledgement may quote the new value or the previous one. It reports whether the key had a value.
func (t *keyTrial) tryValues(ctx context.Context, endings []string) bool {
	if !t.hasValue {
		return false
	}

	for _, ending := range endings {
		op := t.nextWrite(harness.Put)
		if op.Value += ending; ending == "" {
			op.Value = ""
		}

		// The read is no example: a refusal may look like an empty value.
		if written, _ := t.writeAndRead(ctx, op); written != nil {
			t.observations = append(t.observations, observation{written})
		}
	}

	t.write(ctx, harness.Put)
	return true
}

// tryMisses reads a key that was never written. It first makes sure that the node serves reads,
// with a key that has a value.
func (t *keyTrial) tryMisses(ctx context.Context, writtenKey string) bool {
	if t.hasValue {
		writtenKey = t.key
	}
	if t.awaitRead(ctx, writtenKey, hasTrialValue) == nil {
		return false
	}

	t.repeat(ctx, harness.Op{F: harness.GetLocal, Key: writtenKey}, outcomeValues)
	t.repeat(ctx, harness.Op{F: harness.Get, Key: t.key + "-missing"}, outcomeMissing)
	t.repeat(ctx, harness.Op{F: harness.GetLocal, Key: t.key + "-missing"}, outcomeMissing)
	return true
}

// tryListings lists the keys of all trials page by page, and then a prefix without keys. The answers
// count only once some listing has had more keys than one page holds, because a wrong path in the
// description would otherwise make the store seem to omit keys. If the description may not fit the
// pages, the client doubts all later ones.
func (t *keyTrial) tryListings(ctx context.Context, prefix string) bool {
	scan := func(page harness.Page) harness.Op { return harness.Op{F: harness.Scan, Page: &page} }
	before, keys := len(t.observations), 0

	var pages []*exchange
	page := harness.Page{Prefix: prefix, Limit: trialPageLimit}
	for range trialPagesMax {
		last := t.repeat(ctx, scan(page), outcomeListed)
		if last == nil {
			break
		}

		pages, keys = append(pages, last), keys+len(last.reading.Listing.Keys)
		if page.After = last.reading.Listing.Next; page.After == "" {
			break
		}
	}

	api := t.client.api
	if advice := api.description.functions[harness.Scan].listing.adviceForTrialPages(pages, prefix); advice != nil {
		api.listingAdvice.Store(&advice)
	}
	if keys <= trialPageLimit && page.After == "" {
		api.unconfirmedPages.Store(new(slices.Clone(t.observations[before:])))
		t.observations = t.observations[:before]
		return false
	}

	t.repeat(ctx, scan(harness.Page{Prefix: prefix, Limit: trialPagesMax * trialPageLimit}), outcomeListed)
	t.repeat(ctx, scan(harness.Page{Prefix: prefix + "-missing", Limit: trialPageLimit}), outcomeListed)
	return true
}

// hasTrialValue also finds a value that the description overlooks.
func hasTrialValue(e *exchange) bool {
	return strings.Contains(e.answer.body, trialValuePrefix) ||
		slices.ContainsFunc(e.reading.Siblings, func(s harness.Sibling) bool {
			return strings.HasPrefix(s.Value, trialValuePrefix)
		})
}

func (t *keyTrial) writeWithRetries(ctx context.Context, function string) bool {
	for range writeTriesMax {
		if t.write(ctx, function) {
			return true
		}
	}
	return false
}

// write reports whether a write was acknowledged, and has then shown.
func (t *keyTrial) write(ctx context.Context, function string) bool {
	written, read := t.writeAndRead(ctx, t.nextWrite(function))
	if written == nil {
		return false
	}

	t.observations = append(t.observations, observation{written})
	if t.hasValue = function != harness.Delete; t.hasValue {
		t.observations = append(t.observations, observation{read})
	}
	return true
}

func (t *keyTrial) nextWrite(function string) harness.Op {
	op := harness.Op{F: function, Key: t.key, Context: t.token}
	if function != harness.Delete {
		t.puts++
		op.Value = fmt.Sprint(trialValuePrefix, t.puts)
	}
	if function == harness.PutTTL {
		op.TTL = trialTTL
	}
	return op
}

// writeAndRead returns the acknowledgement of a write and the read that has shown it, or neither.
func (t *keyTrial) writeAndRead(ctx context.Context, op harness.Op) (written, read *exchange) {
	began := time.Now()
	written, err := t.client.perform(ctx, op)
	if err != nil || written.outcome != outcomeAcknowledged {
		return nil, nil
	}

	timeForReads := 2 * confirmingRepeats * time.Since(began)
	ctx, cancel := context.WithTimeout(ctx, t.visibilityWait+timeForReads)
	defer cancel()

	missesInRow := 0
	read = t.awaitRead(ctx, t.key, func(e *exchange) bool {
		t.token = e.reading.Token
		if op.F != harness.Delete {
			return slices.Contains(e.reading.Siblings, harness.Sibling{Value: op.Value})
		}

		// A single read without a value may be a refusal.
		if missesInRow++; e.err != nil || hasTrialValue(e) {
			missesInRow = 0
		}
		return missesInRow == confirmingRepeats
	})
	if read == nil {
		return nil, nil
	}
	return written, read
}

// awaitRead reads a key until an answer is as wanted, and returns it. It returns nil if ctx ends.
func (t *keyTrial) awaitRead(ctx context.Context, key string, isWanted func(*exchange) bool) *exchange {
	for reads := 1; ; reads++ {
		if e, err := t.client.perform(ctx, harness.Op{F: harness.Get, Key: key}); err == nil && isWanted(e) {
			return e
		}
		if reads >= confirmingRepeats && !ctxtime.Sleep(ctx, visibilityPollPause) {
			return nil
		}
	}
}

// repeat observes a request that changes nothing, if its repeats have the wanted outcome, and then
// returns the last of them. It tolerates some errors, such as those of a rate limit.
func (t *keyTrial) repeat(ctx context.Context, op harness.Op, want outcome) *exchange {
	var answers observation
	for errorCount := 0; len(answers) < confirmingRepeats; {
		switch e, err := t.client.perform(ctx, op); {
		case err != nil, errorCount > confirmingRepeats:
			return nil
		case e.outcome == want:
			answers = append(answers, e)
		case e.outcome == outcomeError && ctxtime.Sleep(ctx, visibilityPollPause):
			errorCount++
		default:
			return nil
		}
	}

	t.observations = append(t.observations, answers)
	return answers[len(answers)-1]
}
