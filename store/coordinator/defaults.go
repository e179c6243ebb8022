package coordinator

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"cartwheel/store"
	"cartwheel/store/ring/transition"
)

// requestDefaults holds the values for options that a request leaves unset. The bucket's settings
// take precedence over the node's.
type requestDefaults struct {
	bucket store.Bucket
	n      int // replicas that the cluster keeps
	r, w   int // the node's default quorums

	durability           store.Durability // the node's default durability
	allowsDurabilityNone bool             // DurabilityNone is allowed
}

// defaultsFor returns the default options for requests to the key. While the cluster has fewer
// members than the configured N, the bucket's quorums are capped at the number of members.
func (c *Coordinator) defaultsFor(key store.Key, h transition.History) requestDefaults {
	n, bucket := c.replicaCount(h), c.opts.Buckets.Of(key)
	if n < c.opts.Replicas {
		for _, asked := range []*int{
			&bucket.N, &bucket.R, &bucket.W, &bucket.PR, &bucket.PW, &bucket.DW,
			&bucket.NodeConfirms,
		} {
			*asked = min(*asked, n)
		}
	}
	return requestDefaults{
		bucket: bucket, n: n, r: c.opts.R, w: c.opts.W,
		durability: c.opts.Durability, allowsDurabilityNone: c.opts.ObjectBuffer,
	}
}

// replicaCount returns the effective N: the largest replica count of any live layout version,
// capped at the configured N. In a version with fewer members than that, every member is an owner.
func (c *Coordinator) replicaCount(h transition.History) int {
	n := 0
	for _, v := range h.Live() {
		n = max(n, v.Layout.Replicas())
	}
	if n == 0 { // this node has not joined
		return c.opts.Replicas
	}
	return min(n, c.opts.Replicas)
}

func (d requestDefaults) resolveMode(m store.Mode) store.Mode {
	return cmp.Or(m, d.bucket.Mode, store.Sloppy)
}

// maxReplicas returns the largest N that a request may ask for.
func (d requestDefaults) maxReplicas() int { return cmp.Or(d.bucket.N, d.n) }

// resolveReadOptions fills in the defaults of a get's options and reports every invalid option.
func (d requestDefaults) resolveReadOptions(o store.ReadOptions) (store.ReadOptions, error) {
	o.N = cmp.Or(o.N, d.maxReplicas())
	o.R = cmp.Or(o.R, d.bucket.R, min(d.r, o.N))
	o.PR = cmp.Or(o.PR, d.bucket.PR)
	o.NodeConfirms = cmp.Or(o.NodeConfirms, d.bucket.NodeConfirms)
	o.Mode = d.resolveMode(o.Mode)
	o.Repair = cmp.Or(o.Repair, d.bucket.Repair, store.RepairAsync)
	o.NotFound = cmp.Or(o.NotFound, d.bucket.NotFound, store.NotFoundCounts)
	var errs []error
	if o.Mode > store.Strict || o.Repair > store.RepairSampled || o.NotFound > store.NotFoundBasicQuorum {
		errs = append(errs,
			fmt.Errorf("mode %d, repair %d, not found %d: %w", o.Mode, o.Repair, o.NotFound, store.ErrInvalid))
	}

	return o, errors.Join(append(errs, checkRange("n", o.N, 1, d.maxReplicas()),
		checkRange("r", o.R, 1, o.N), checkRange("pr", o.PR, 0, o.N),
		checkRange("node confirms", o.NodeConfirms, 0, o.N), checkTimeout(o.Timeout))...)
}

// resolveWriteOptions fills in the defaults of a put's or delete's options and reports every
// invalid option.
func (d requestDefaults) resolveWriteOptions(o store.WriteOptions) (store.WriteOptions, error) {
	o.N = cmp.Or(o.N, d.maxReplicas())
	o.W = cmp.Or(o.W, d.bucket.W, min(d.w, o.N))
	o.PW = cmp.Or(o.PW, d.bucket.PW)
	o.DW = cmp.Or(o.DW, d.bucket.DW)
	o.NodeConfirms = cmp.Or(o.NodeConfirms, d.bucket.NodeConfirms)
	o.Mode = d.resolveMode(o.Mode)
	o.Durability = cmp.Or(o.Durability, d.bucket.Durability, d.durability, store.DurabilityAll)
	var errs []error
	if o.Mode > store.Strict || o.Durability > store.DurabilityNone {
		errs = append(errs, fmt.Errorf("mode %d, durability %d: %w", o.Mode, o.Durability, store.ErrInvalid))
	}
	if o.Durability == store.DurabilityNone && !d.allowsDurabilityNone {
		errs = append(errs,
			fmt.Errorf("durability none is an experiment, for nodes with an object buffer: %w", store.ErrInvalid))
	}

	// DW counts replicas that have the write on disk, so it may raise the durability.
	switch {
	case o.DW > 1:
		o.Durability = store.DurabilityAll
	case o.DW == 1 && o.Durability == store.DurabilityNone:
		o.Durability = store.DurabilityOne
	}

	return o, errors.Join(append(errs, checkRange("n", o.N, 1, d.maxReplicas()),
		checkRange("w", o.W, 1, o.N), checkRange("pw", o.PW, 0, o.N), checkRange("dw", o.DW, 0, o.N),
		checkRange("node confirms", o.NodeConfirms, 0, o.N), checkTimeout(o.Timeout))...)
}

func checkRange(name string, value, least, most int) error {
	if value < least || value > most {
		return fmt.Errorf("%s is %d, want %d to %d: %w", name, value, least, most, store.ErrInvalid)
	}
	return nil
}

func checkTimeout(timeout time.Duration) error {
	if timeout < 0 {
		return fmt.Errorf("timeout is %v: %w", timeout, store.ErrInvalid)
	}
	return nil
}
