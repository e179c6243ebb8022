package store

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A Bucket sets default options for requests to some of the keys: those that begin with its name
// and a slash. Configure the same buckets on all nodes of a cluster.
type Bucket struct {
	Name string // without a slash; the empty name is for keys of no other bucket
	// owners that a request asks; at most the cluster's N, which is also the default
	N            int
	R, W         int // 0: the node's default, or N if that is less
	PR, PW, DW   int // 0: not required
	NodeConfirms int // 0: not required
	Mode         Mode
	Repair       RepairMode
	NotFound     NotFoundMode
	Durability   Durability
	// LastWriteWins shows readers only the version with the latest timestamp, and makes every
	// write supersede all versions that its coordinator holds. Concurrent writes are then lost
	// without an error. Use it for caches.
	LastWriteWins bool
}

// BucketName returns the name of the bucket that the key belongs to.
func (k Key) BucketName() string {
	name, _, found := strings.Cut(string(k), "/")
	if !found {
		return ""
	}
	return name
}

// Buckets are the buckets of a cluster.
type Buckets []Bucket

// Of returns the bucket of a key. Keys of an undeclared bucket use the bucket with the empty name.
func (bs Buckets) Of(k Key) Bucket {
	var unnamed Bucket
	name := k.BucketName()
	for _, b := range bs {
		switch b.Name {
		case name:
			return b
		case "":
			unnamed = b
		}
	}
	return unnamed
}

// Validate reports all errors in the buckets of a cluster that keeps n replicas.
func (bs Buckets) Validate(n int) error {
	var errs []error
	seen := map[string]bool{}
	for _, b := range bs {
		reject := func(format string, args ...any) {
			errs = append(errs,
				fmt.Errorf("bucket %q: "+format+": %w", append(append([]any{b.Name}, args...), ErrInvalid)...))
		}
		if seen[b.Name] {
			reject("declared twice")
		}

		seen[b.Name] = true
		if strings.Contains(b.Name, "/") {
			reject("a name ends at the first slash of a key")
		}

		most := n
		if b.N != 0 {
			if b.N < 1 || b.N > n {
				reject("n is %d, the cluster keeps %d replicas", b.N, n)
			}
			most = b.N
		}

		for _, q := range []struct {
			name  string
			value int
		}{
			{"r", b.R},
			{"w", b.W},
			{"pr", b.PR},
			{"pw", b.PW},
			{"dw", b.DW},
			{"node-confirms", b.NodeConfirms},
		} {
			if q.value < 0 || q.value > most {
				reject("%s is %d of %d replicas", q.name, q.value, most)
			}
		}

		if b.Mode > Strict || b.Repair > RepairSampled || b.NotFound > NotFoundBasicQuorum ||
			b.Durability > DurabilityNone {
			reject("mode %d, repair %d, not-found %d, durability %d", b.Mode, b.Repair, b.NotFound, b.Durability)
		}
	}
	return errors.Join(errs...)
}

// ParseBucket parses a bucket from a command line: its name and its options, for example
// "carts:r=2,w=2,pw=1,mode=strict,repair=blocking,not-found=counts" or
// "cache:n=2,last-write-wins". The empty name is for keys of no other bucket.
func ParseBucket(s string) (Bucket, error) {
	name, list, found := strings.Cut(s, ":")
	b := Bucket{Name: name}
	if !found || list == "" {
		return b, fmt.Errorf("bucket %q: want NAME:OPTION,OPTION..., for example carts:r=2,w=2: %w", s, ErrInvalid)
	}

	numbers := map[string]*int{
		"n": &b.N, "r": &b.R, "w": &b.W, "pr": &b.PR, "pw": &b.PW,
		"dw": &b.DW, "node-confirms": &b.NodeConfirms,
	}

	for knob := range strings.SplitSeq(list, ",") {
		key, value, _ := strings.Cut(knob, "=")
		var err error
		switch {
		case numbers[key] != nil:
			if *numbers[key], err = strconv.Atoi(value); err != nil {
				err = fmt.Errorf("want a number, such as %s=2", key)
			}
		case key == "mode":
			b.Mode, err = parseEnum(value, Sloppy, Strict)
		case key == "repair":
			b.Repair, err = parseEnum(value, RepairAsync, RepairBlocking, RepairNone, RepairSampled)
		case key == "not-found":
			b.NotFound, err = parseEnum(value, NotFoundCounts, NotFoundDoesNotCount, NotFoundBasicQuorum)
		case key == "durability":
			b.Durability, err = parseEnum(value, DurabilityAll, DurabilityOne, DurabilityNone)
		case knob == "last-write-wins":
			b.LastWriteWins = true
		case key == "last-write-wins":
			err = errors.New("it takes no value: write last-write-wins to turn it on, or leave it out")
		default:
			err = errors.New(
				"want n, r, w, pr, pw, dw, node-confirms, mode, repair, not-found, durability or last-write-wins")
		}
		if err != nil {
			if !errors.Is(err, ErrInvalid) {
				err = fmt.Errorf("%w: %w", err, ErrInvalid)
			}
			return b, fmt.Errorf("bucket %q: %q: %w", name, knob, err)
		}
	}
	return b, nil
}

// ParseRepair parses "async", "blocking", "none" or "sampled". The empty string is the default.
func ParseRepair(s string) (RepairMode, error) {
	return parseOptionalEnum(s, RepairAsync, RepairBlocking, RepairNone, RepairSampled)
}

// ParseNotFound parses "counts", "does-not-count" or "basic-quorum". The empty string is the
// default.
func ParseNotFound(s string) (NotFoundMode, error) {
	return parseOptionalEnum(s, NotFoundCounts, NotFoundDoesNotCount, NotFoundBasicQuorum)
}

func parseOptionalEnum[T fmt.Stringer](s string, known ...T) (T, error) {
	if s == "" {
		var zero T
		return zero, nil
	}
	return parseEnum(s, known...)
}

// parseEnum returns the known value whose String is s.
func parseEnum[T fmt.Stringer](s string, known ...T) (T, error) {
	if i := slices.IndexFunc(known, func(t T) bool { return t.String() == s }); i >= 0 {
		return known[i], nil
	}
	var zero T
	return zero, fmt.Errorf("%q is none of %v: %w", s, known, ErrInvalid)
}
