package model

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"strings"
	"time"

	"google.golang.org/grpc"

	"cartwheel/harness/history/episodetheme"
	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/clock"
)

// A Cluster holds the store's settings that the model depends on.
type Cluster struct {
	// The buckets of all nodes; Owners and LastWrite name two of them.
	Buckets      store.Buckets
	Owners       string           // a bucket whose defaults give overlapping quorums of owners
	LastWrite    string           // a last-write-wins bucket
	Durability   store.Durability // default for buckets that set none
	R, W         int              // defaults for buckets that set none; 0: the store's default
	ObjectBuffer bool             // writes may ask for no durability
	SlowHints    bool             // large values would not be delivered in time
	Virtual      bool             // time is simulated, so waits are exact
}

// A Mismatch is the error for a response that contradicts the model.
type Mismatch struct {
	Calls []string // all calls so far; the last one got the wrong response
	Why   string
}

// Error has a line for each call, and one that says what is wrong.
func (w *Mismatch) Error() string { return strings.Join(w.Calls, "\n") + "\n" + w.Why }

// Sentence is the same as Error, in one line.
func (w *Mismatch) Sentence() string {
	return strings.Join(w.Calls, "; ") + ". " + strings.TrimSuffix(w.Why, ".")
}

// episodeTimeout is the time limit of an episode.
const episodeTimeout = 3 * time.Second

// RunEpisode runs the episode for a seed and one of [episodetheme.All]. Each seed uses its own
// keys. The error is a *[Mismatch], or else the failure that ended the episode early.
func RunEpisode(ctx context.Context, conn grpc.ClientConnInterface, c Cluster, theme string, seed uint64) (err error) {
	ctx, cancel := context.WithTimeout(ctx, episodeTimeout)
	defer cancel()

	e := &episode{Cluster: c, randomSource: randomSource{rand.New(rand.NewPCG(seed, 0))}, seed: seed}
	e.link = &faultyLink{ClientConnInterface: conn}
	defer func() {
		for _, kv := range e.clients {
			err = errors.Join(err, kv.Close())
		}
	}()

	e.kv = e.newClient(clock.System)
	switch theme {
	case episodetheme.Keys, episodetheme.Time:
		return e.runKeysEpisode(ctx, theme == episodetheme.Time)
	case episodetheme.Values:
		return e.runCRDTEpisode(ctx)
	case episodetheme.Options:
		return e.runRequestOptionsEpisode(ctx)
	}
	return fmt.Errorf("there are no episodes of %q", theme)
}

type episode struct {
	Cluster
	randomSource
	transcript
	seed    uint64
	link    *faultyLink
	kv      *client.Client // the first of the clients
	clients []*client.Client
}

func (e *episode) newClient(wall clock.Clock) *client.Client {
	kv := client.New(e.link, client.Options{Clock: wall, Rand: e.nextClientRand()})
	e.clients = append(e.clients, kv)
	return kv
}

// nextClientRand returns the deterministic random source for the next client.
func (e *episode) nextClientRand() store.Rand {
	number := uint64(len(e.clients))
	return func(names ...uint64) uint64 {
		h := fnv.New64a()
		all := append([]uint64{e.seed, number}, names...)
		_ = binary.Write(h, binary.BigEndian, all) // a hash never fails
		return rand.NewPCG(h.Sum64(), 0).Uint64()
	}
}

// drawPrefix draws the common prefix of the episode's keys. It leaves room for 8 more bytes.
func (e *episode) drawPrefix(bucket string) store.Key {
	p := fmt.Sprintf("m%x.", e.seed)
	if bucket != "" {
		p = bucket + "/" + p
	}
	long := strings.Repeat("~", store.KeySizeBytesMax-8-len(p))
	return store.Key(p + pick(e.randomSource, "", "", "a/b/", "\x00", "\xff\xff", long[:70], long))
}

// logAndCheckCall logs a call. It returns nil if the call ended with the error want and no fault
// interfered.
func (e *episode) logAndCheckCall(ctx context.Context, err, want error, format string, args ...any) error {
	e.logCall(err, format, args...)
	if err := e.linkOrContextError(ctx); err != nil {
		return err
	}
	return cmp.Or(e.expectError(err, want), e.expect(!errors.As(err, new(*client.Error)) || client.Definite(err),
		"It was refused, and may still take effect."))
}

func (e *episode) linkOrContextError(ctx context.Context) error {
	if err := e.link.unexpectedError(); err != nil {
		return err
	}
	return ctx.Err()
}

// A transcript is the log of an episode's calls.
type transcript struct{ calls []string }

func (t *transcript) logCall(err error, format string, args ...any) {
	call := fmt.Sprintf(format, args...)
	if err != nil {
		call += ": " + err.Error()
	}
	t.calls = append(t.calls, abbreviate(call))
}

func (t *transcript) expectError(err, want error) error {
	if want == nil {
		return t.expect(err == nil, "It failed: %v.", err)
	}
	return t.expect(errors.Is(err, want), "It should have failed with %q, but its error is %v.", want, err)
}

// expect returns a *Wrong about the last call, unless holds is true.
func (t *transcript) expect(holds bool, format string, args ...any) error {
	if holds {
		return nil
	}
	return &Mismatch{t.calls, abbreviate(fmt.Sprintf(format, args...))}
}

// abbreviate shortens the padding of long keys and values, and joins the text into one line.
func abbreviate(text string) string {
	for strings.Contains(text, "~~~~") {
		text = strings.ReplaceAll(text, "~~~~", "~~~")
	}
	return strings.ReplaceAll(strings.ToValidUTF8(text, "?"), "\n", "; ")
}

type randomSource struct{ *rand.Rand }

func (s randomSource) oneIn(n int) bool { return s.IntN(n) == 0 }

func pick[T any](s randomSource, all ...T) T { return all[s.IntN(len(all))] }

// pickSome draws one to three elements, possibly with repeats.
func pickSome[T any](s randomSource, all ...T) []T {
	out := make([]T, 1+s.IntN(3))
	for i := range out {
		out[i] = pick(s, all...)
	}
	return out
}
