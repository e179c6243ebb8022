package model

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"cartwheel/store"
	"cartwheel/store/ring"
)

// defaultQuorum returns the default R or W for a request to n owners, given the node's setting.
func defaultQuorum(setting, n int) int { return min(cmp.Or(setting, 2), n) }

// runRequestOptionsEpisode sends requests with random options to a random bucket. Each must be
// either refused or served with its own options, falling back to the bucket's and then the node's.
func (e *episode) runRequestOptionsEpisode(ctx context.Context) error {
	name := pick(e.randomSource, e.Buckets...).Name
	if e.oneIn(2) {
		name = e.Buckets[len(e.Buckets)-1].Name
	}

	key := e.drawPrefix(pick(e.randomSource, name, name, name, name+"x"))
	b := e.bucketOf(key)
	e.logCall(nil, "The key is %q, and its bucket has %s.", key, formatNonZeroFields(b))
	var past store.Context
	var disturbanceErr error
	for i := range 6 {
		var err error
		switch {
		case i == 0:
			prefix := key[:e.IntN(len(name)+2)] // the monitor checks how many owners had to answer
			_, err = e.kv.List(ctx, prefix, key, 1)
			err = e.logAndCheckCall(ctx, err, nil, "List(%q, after the key, 1)", prefix)
		case i < 3 || e.oneIn(3): // the first reads are of a missing key
			err = e.readWithRandomOptions(ctx, key, b)
		default:
			past, err = e.writeWithRandomOptions(ctx, key, b, past)
		}
		if _, isViolation := errors.AsType[*Mismatch](err); isViolation {
			return err
		}
		disturbanceErr = cmp.Or(disturbanceErr, err)
		e.link.clearUnexpectedError()
	}
	return disturbanceErr
}

func (c Cluster) bucketOf(key store.Key) (found store.Bucket) {
	for _, b := range c.Buckets {
		if strings.HasPrefix(string(key), b.Name+"/") && b.Name != "" {
			return b
		}
		if b.Name == "" {
			found = b
		}
	}
	return found
}

// drawQuorumOption draws a quorum option. Half of the draws are unset, and a few are out of range.
func (e *episode) drawQuorumOption() int {
	return e.IntN(2) * pick(e.randomSource, 1, 1, 1, 1, 2, 2, 2, 2, 2, 2, 3, 3, 3, 3, 4, -1)
}

// validateQuorums returns ErrInvalid if n or any of the quorums in needs is out of range for the
// bucket.
func validateQuorums(b store.Bucket, n int, needs ...int) error {
	for _, need := range needs {
		if need < 0 || need > n || n > cmp.Or(b.N, ring.DefaultReplicas) {
			return store.ErrInvalid
		}
	}
	return nil
}

func (e *episode) readWithRandomOptions(ctx context.Context, key store.Key, b store.Bucket) error {
	o := store.ReadOptions{
		N:            e.drawQuorumOption(),
		R:            e.drawQuorumOption(),
		PR:           e.drawQuorumOption(),
		NodeConfirms: e.drawQuorumOption(),
		Mode:         store.Mode(e.IntN(3)),
		Repair:       store.RepairMode(e.IntN(5)),
		NotFound:     store.NotFoundMode(e.IntN(4)),
	}

	res, err := e.kv.Get(ctx, key, o)
	all := o
	all.N = cmp.Or(o.N, b.N, ring.DefaultReplicas)
	all.R, all.PR = cmp.Or(o.R, b.R, defaultQuorum(e.R, all.N)), cmp.Or(o.PR, b.PR)
	all.NodeConfirms, all.Mode = cmp.Or(o.NodeConfirms, b.NodeConfirms), cmp.Or(o.Mode, b.Mode)
	all.Repair = cmp.Or(o.Repair, b.Repair, store.RepairAsync)
	all.NotFound = cmp.Or(o.NotFound, b.NotFound)

	want := validateQuorums(b, all.N, all.R, all.PR, all.NodeConfirms)
	if err := e.logAndCheckCall(ctx, err, want, "Get(%s)", formatNonZeroFields(o)); err != nil || want != nil {
		return err
	}
	return e.expectNoContradiction(WrongRead(all, res), res.Meta)
}

// writeWithRandomOptions makes a put or, if there is a context, possibly a delete. It returns the
// context for the next write.
func (e *episode) writeWithRandomOptions(
	ctx context.Context, key store.Key, b store.Bucket, past store.Context,
) (store.Context, error) {
	o := store.WriteOptions{
		N:            e.drawQuorumOption(),
		W:            e.drawQuorumOption(),
		PW:           e.drawQuorumOption(),
		DW:           e.drawQuorumOption(),
		NodeConfirms: e.drawQuorumOption(),
		Mode:         store.Mode(e.IntN(3)),
		Durability:   store.Durability(e.IntN(4)),
	}

	var res store.WriteResult
	var err error
	call := "Put"
	if len(past) > 0 && e.oneIn(2) {
		call = "Delete"
		res, err = e.kv.Delete(ctx, key, past, o)
	} else {
		res, err = e.kv.Put(ctx, key, nil, past, o)
	}

	all := o
	all.N = cmp.Or(o.N, b.N, ring.DefaultReplicas)
	all.W, all.PW = cmp.Or(o.W, b.W, defaultQuorum(e.W, all.N)), cmp.Or(o.PW, b.PW)
	all.DW, all.NodeConfirms = cmp.Or(o.DW, b.DW), cmp.Or(o.NodeConfirms, b.NodeConfirms)
	all.Mode = cmp.Or(o.Mode, b.Mode)
	all.Durability = cmp.Or(o.Durability, b.Durability, e.Durability, store.DurabilityAll)
	want := validateQuorums(b, all.N, all.W, all.PW, all.DW, all.NodeConfirms)
	if all.Durability == store.DurabilityNone && !e.ObjectBuffer {
		want = store.ErrInvalid
	}

	if err := e.logAndCheckCall(ctx, err, want, "%s(%s)", call, formatNonZeroFields(o)); err != nil || want != nil {
		return past, err
	}
	return res.Context, e.expectNoContradiction(WrongWrite(all, past, res), res.Meta)
}

func (e *episode) expectNoContradiction(problem string, m store.Meta) error {
	return e.expect(problem == "", "The answer is wrong: %s. It says %s.", problem, formatNonZeroFields(m))
}

var zeroFieldPattern = regexp.MustCompile(`\w+:(0|0s|\[\]|default|false|)( |$)`)

// formatNonZeroFields prints the fields of a struct that are set.
func formatNonZeroFields(options any) string {
	text := fmt.Sprintf("%+v", options)
	return "{" + strings.TrimSpace(zeroFieldPattern.ReplaceAllString(text[1:len(text)-1], "")) + "}"
}
