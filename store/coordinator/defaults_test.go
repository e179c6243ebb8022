package coordinator

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
)

func TestReadOptionPrecedence(t *testing.T) {
	strict := store.Bucket{
		N: 2, R: 1, PR: 1, NodeConfirms: 2, Mode: store.Strict,
		Repair: store.RepairBlocking, NotFound: store.NotFoundBasicQuorum,
	}
	for _, c := range []struct {
		name   string
		bucket store.Bucket
		in     store.ReadOptions
		want   store.ReadOptions
	}{
		{
			name: "the node's", want: store.ReadOptions{
				N: 3, R: 2, Mode: store.Sloppy,
				Repair: store.RepairAsync, NotFound: store.NotFoundCounts,
			},
		},
		{
			name: "the bucket's", bucket: strict,
			want: store.ReadOptions{
				N: 2, R: 1, PR: 1, NodeConfirms: 2, Mode: store.Strict,
				Repair: store.RepairBlocking, NotFound: store.NotFoundBasicQuorum,
			},
		},
		{
			name: "the request's", bucket: strict,
			in: store.ReadOptions{
				N: 1, R: 1, PR: 1, NodeConfirms: 1, Mode: store.Sloppy,
				Repair: store.RepairNone, NotFound: store.NotFoundCounts, Timeout: time.Second,
			},
			want: store.ReadOptions{
				N: 1, R: 1, PR: 1, NodeConfirms: 1, Mode: store.Sloppy,
				Repair: store.RepairNone, NotFound: store.NotFoundCounts, Timeout: time.Second,
			},
		},
		{
			name: "the node's R is more than a narrow bucket's N", bucket: store.Bucket{N: 1},
			want: store.ReadOptions{
				N: 1, R: 1, Mode: store.Sloppy, Repair: store.RepairAsync,
				NotFound: store.NotFoundCounts,
			},
		},
	} {
		got, err := requestDefaults{bucket: c.bucket, n: 3, r: 2, w: 2}.resolveReadOptions(c.in)
		if diff := cmp.Diff(c.want, got); err != nil || diff != "" {
			t.Errorf("%s: options, error %v (-want +got):\n%s", c.name, err, diff)
		}
	}
}

func TestWriteOptionPrecedence(t *testing.T) {
	d := requestDefaults{bucket: store.Bucket{
		N: 2, W: 1, PW: 1, DW: 2, NodeConfirms: 2,
		Mode: store.Strict,
	}, n: 3, r: 2, w: 2}

	for _, c := range []struct{ in, want store.WriteOptions }{
		{store.WriteOptions{}, store.WriteOptions{
			N: 2, W: 1, PW: 1, DW: 2, NodeConfirms: 2,
			Mode: store.Strict, Durability: store.DurabilityAll,
		}},
		{store.WriteOptions{W: 2, DW: 1, Mode: store.Sloppy}, store.WriteOptions{
			N: 2, W: 2, PW: 1,
			DW: 1, NodeConfirms: 2, Mode: store.Sloppy, Durability: store.DurabilityAll,
		}},
	} {
		if got, err := d.resolveWriteOptions(c.in); err != nil || got != c.want {
			t.Errorf("%+v: got %+v, %v; want %+v", c.in, got, err, c.want)
		}
	}

	if got := writeConditions(store.WriteOptions{
		W: 1, DW: 2, PW: 1,
		NodeConfirms: 3,
	}); got.Acks != 2 || got.Owners != 1 || got.Nodes != 3 {
		t.Errorf("waits for %+v, want 2 acks, 1 owner and 3 nodes", got)
	}
}

// One error names every option that is out of range.
func TestErrorNamesEveryInvalidOption(t *testing.T) {
	d := requestDefaults{bucket: store.Bucket{N: 2}, n: 3, r: 2, w: 2}
	_, err := d.resolveReadOptions(store.ReadOptions{
		N: 3, R: 4, PR: -1, NodeConfirms: 4, Mode: 9, Repair: 9,
		NotFound: 9, Timeout: -1,
	})

	_, werr := d.resolveWriteOptions(store.WriteOptions{
		N: 3, W: 4, PW: -1, DW: 4, NodeConfirms: 4, Mode: 9,
		Timeout: -1,
	})
	if !errors.Is(err, store.ErrInvalid) || !errors.Is(werr, store.ErrInvalid) {
		t.Fatalf("got %v, %v; want ErrInvalid twice", err, werr)
	}

	for _, want := range []string{
		"n is 3, want 1 to 2", "r is 4", "pr is -1", "node confirms is 4",
		"mode 9, repair 9, not found 9", "timeout is -1ns",
	} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%v\ndoes not say %q", err, want)
		}
	}

	for _, want := range []string{
		"n is 3, want 1 to 2", "w is 4", "pw is -1", "dw is 4",
		"node confirms is 4", "mode 9", "timeout is -1ns",
	} {
		if !strings.Contains(werr.Error(), want) {
			t.Errorf("%v\ndoes not say %q", werr, want)
		}
	}
}

// DW raises the durability where necessary, so that DW replicas have the write on disk.
func TestDurabilityOfAWrite(t *testing.T) {
	const none, one, all = store.DurabilityNone, store.DurabilityOne, store.DurabilityAll
	for _, c := range []struct {
		node, bucket, request store.Durability
		dw                    int
		want                  store.Durability
	}{
		{0, 0, 0, 0, all},
		{one, 0, 0, 0, one},
		{one, all, 0, 0, all},
		{all, all, none, 0, none},
		{all, 0, one, 1, one},
		{all, 0, one, 2, all},
		{none, 0, 0, 1, one},
		{none, 0, 0, 2, all},
	} {
		d := requestDefaults{
			bucket: store.Bucket{Durability: c.bucket}, n: 3, r: 2, w: 2,
			durability: c.node, allowsDurabilityNone: true,
		}
		if got, err := d.resolveWriteOptions(store.WriteOptions{DW: c.dw, Durability: c.request}); err != nil ||
			got.Durability != c.want {
			t.Errorf("%+v: got %v, %v; want %v", c, got.Durability, err, c.want)
		}
	}

	for _, reject := range []store.Durability{none, 9} {
		if _, err := (requestDefaults{
			n: 3, r: 2,
			w: 2,
		}).resolveWriteOptions(store.WriteOptions{Durability: reject}); !errors.Is(err, store.ErrInvalid) {
			t.Errorf("%d without an object buffer: %v", reject, err)
		}
	}
}

// A write that used the smallest replica count of the live layout versions would reach too few
// owners of the other versions.
func TestReplicaCountIsTheMaximumOfLiveLayouts(t *testing.T) {
	c := &Coordinator{opts: Options{Replicas: 3}}
	var members []store.Member
	for _, id := range []store.NodeID{"a", "b", "c"} {
		members = append(members, store.Member{ID: id, Address: string(id) + ":1"})
	}

	one, err := ring.New(ring.Options{Members: members[:1], Partitions: 1, Replicas: 1})
	if err != nil {
		t.Fatal(err)
	}

	began := transition.New(one)
	grows, err := began.Grow("a", 2, ring.DefaultRoles(members), 3)
	if err != nil {
		t.Fatal(err)
	}

	aborted, err := grows.Abort("a", 3)
	if err != nil {
		t.Fatal(err)
	}

	for name, of := range map[string]struct {
		h      transition.History
		n      int
		owners []int // by version
	}{
		"one node":         {began, 1, []int{1}},
		"grows":            {grows, 3, []int{1, 3}},
		"aborted":          {aborted, 3, []int{1, 3, 1}},
		"not yet a member": {transition.History{}, 3, nil},
	} {
		if got := c.replicaCount(of.h); got != of.n {
			t.Errorf("%s: %d copies, want %d", name, got, of.n)
		}
		if of.owners == nil {
			continue
		}
		_, place := placeWrite(of.h, "k", c.replicaCount(of.h))
		var owners []int
		for _, version := range place.ownersByVersion {
			owners = append(owners, len(version))
		}
		if !slices.Equal(owners, of.owners) {
			t.Errorf("%s: a write goes to %d owners, want %d", name, owners, of.owners)
		}
	}
}
