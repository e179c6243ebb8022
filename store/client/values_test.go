package client

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"pgregory.net/rapid"

	"cartwheel/store"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// A replicatedStore is a fake store with one key on several replicas that sync only occasionally.
// Each read or write reaches one replica, and replies can be lost.
type replicatedStore struct {
	replicas []version.Set
	made     uint64
	draw     func(n int) int // 0 to n-1
	silent   bool            // most writes are lost, and no write gets a reply
	refusal  error
}

func (rs *replicatedStore) conn() *fakeConn {
	return &fakeConn{f: func(_ context.Context, args, reply any) error {
		at := rs.draw(len(rs.replicas))
		switch r := args.(type) {
		case *storepb.GetRequest:
			s := rs.replicas[at]
			out := reply.(*storepb.GetReply)
			out.Context = version.Token{Vector: s.Vector}.Encode(store.Key(r.GetKey()))
			for _, v := range s.Siblings() {
				out.Versions = append(out.Versions, &storepb.Version{
					Value:     v.Value,
					Tombstone: v.Tombstone, WriteId: v.WriteID[:],
				})
			}
			return nil
		case *storepb.PutRequest:
			fate := rs.draw(8)
			if fate == 0 && !rs.silent {
				return rs.refusal
			}
			if fate != 1 && (!rs.silent || fate > 5) {
				rs.put(at, r)
			}
			if rs.silent || fate <= 2 {
				return status.Error(codes.Unavailable, "reset")
			}
			return nil
		case *storepb.DeleteRequest:
			past, err := version.DecodeToken(store.Key(r.GetKey()), r.GetContext())
			rs.made++
			rs.replicas[at] = rs.replicas[at].Put(past.Vector, version.Version{
				Dot:       version.Dot{Actor: version.Actor{Node: uint64(at + 1), Epoch: 1}, Counter: rs.made},
				Tombstone: true, WriteID: store.WriteID(r.GetWriteId()),
			})
			return err
		}
		return fmt.Errorf("unexpected %T", args)
	}}
}

func (rs *replicatedStore) put(at int, r *storepb.PutRequest) {
	past, err := version.DecodeToken(store.Key(r.GetKey()), r.GetContext())
	if err != nil {
		panic(err)
	}
	id := store.WriteID(r.GetWriteId())
	if rs.replicas[at].HasWrite(id) {
		return
	}
	rs.made++
	rs.replicas[at] = rs.replicas[at].Put(past.Vector, version.Version{
		Dot:   version.Dot{Actor: version.Actor{Node: uint64(at + 1), Epoch: 1}, Counter: rs.made},
		Value: r.GetValue(), WriteID: id,
	})
}

// syncReplicas merges one random replica into another or, with all, makes all replicas equal.
func (rs *replicatedStore) syncReplicas(all bool) {
	i, j := rs.draw(len(rs.replicas)), rs.draw(len(rs.replicas))
	rs.replicas[i] = version.Merge(rs.replicas[i], rs.replicas[j])
	for k := range rs.replicas {
		if all {
			rs.replicas[0] = version.Merge(rs.replicas[0], rs.replicas[k])
		}
	}
	if all {
		for k := range rs.replicas {
			rs.replicas[k] = rs.replicas[0]
		}
	}
}

// Despite stale reads, lost replies and retries, no acknowledged change is lost and none is
// applied twice.
func TestChangesAreMadeOnceHoweverStaleTheReads(t *testing.T) {
	refusal := statusError(t, codes.ResourceExhausted, "OVERLOADED", "true")
	rapid.Check(t, func(rt *rapid.T) {
		choices := rapid.SliceOfN(rapid.Byte(), 100, 200).Draw(rt, "choices")
		s := &replicatedStore{replicas: make([]version.Set, 3), refusal: refusal, draw: func(n int) int {
			if len(choices) == 0 {
				return n - 1
			}
			c := int(choices[0])
			choices = choices[1:]
			return c % n
		}}
		var wrong error
		// Retry pauses use virtual time.
		synctest.Test(t, func(*testing.T) { wrong = s.run(context.Background(), s.draw(2) == 0) })
		if wrong != nil {
			rt.Fatal(wrong)
		}
	})
}

// run makes two clients add to a cart or a counter. It returns an error if the final value
// contradicts the outcomes of the adds.
func (rs *replicatedStore) run(ctx context.Context, cart bool) error {
	draws := uint64(0)
	names := Options{Rand: func(...uint64) uint64 { draws++; return draws }}
	clients := []*Client{New(rs.conn(), names), New(rs.conn(), names)}
	acked, unknown := map[string]int{}, map[string]int{}
	for range 8 {
		c, item, by := clients[rs.draw(2)], fmt.Sprint(rs.draw(2)), 1+rs.draw(3)
		if rs.silent = rs.draw(3) == 0; rs.draw(3) == 0 {
			rs.syncReplicas(false)
		}
		var err error
		if cart {
			err = c.Cart("k").Add(ctx, item, by)
		} else {
			item = ""
			err = c.Counter("k").Add(ctx, int64(by))
		}
		switch Outcome(err) {
		case store.OutcomeOK:
			acked[item] += by
		case store.OutcomeUnknown:
			unknown[item] += by
		}
	}

	rs.syncReplicas(true)
	got := map[string]int{}
	var err error
	if cart {
		got, err = clients[0].Cart("k").Items(ctx)
	} else {
		var n int64
		n, err = clients[0].Counter("k").Value(ctx)
		got[""] = int(n)
	}

	for _, item := range []string{"", "0", "1"} {
		if n := got[item]; n < acked[item] || n > acked[item]+unknown[item] {
			err = errors.Join(err, fmt.Errorf("%q: %d, of which %d were acknowledged and of %d the outcome is unknown",
				item, n, acked[item], unknown[item]))
		}
	}
	return err
}

// faultFreeClient returns a client of a fault-free store with one replica.
func faultFreeClient() *Client {
	s := &replicatedStore{replicas: make([]version.Set, 1), draw: func(n int) int { return n - 1 }}
	return New(s.conn(), Options{})
}

func TestCRDTHelpers(t *testing.T) {
	ctx := context.Background()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	cart := faultFreeClient().Cart("k")
	must(cart.Add(ctx, "milk", 2))
	must(cart.Add(ctx, "milk", 1))
	must(cart.Add(ctx, "eggs", 6))
	must(cart.Remove(ctx, "eggs"))
	must(cart.Remove(ctx, "bread"))
	if items, err := cart.Items(ctx); err != nil || !reflect.DeepEqual(items, map[string]int{"milk": 3}) {
		t.Errorf("got %v, %v; want 3 milk", items, err)
	}
	if err := cart.Add(ctx, "milk", 0); !errors.Is(err, store.ErrInvalid) || !Definite(err) {
		t.Errorf("got %v, want a definite ErrInvalid", err)
	}

	set := faultFreeClient().Set("k")
	must(set.Add(ctx, "b", "a"))
	must(set.Remove(ctx, "b", "c"))
	must(set.Remove(ctx, "c"))
	if got, err := set.Elements(ctx); err != nil || !reflect.DeepEqual(got, []string{"a"}) {
		t.Errorf("got %v, %v; want [a]", got, err)
	}

	counter := faultFreeClient().Counter("k")
	must(counter.Add(ctx, 5))
	must(counter.Add(ctx, -7))
	if got, err := counter.Value(ctx); err != nil || got != -2 {
		t.Errorf("got %d, %v; want -2", got, err)
	}

	register := faultFreeClient().Register("k")
	if v, found, err := register.Get(ctx); v != nil || found || err != nil {
		t.Errorf("never set: %q, %v, %v; want nothing", v, found, err)
	}

	must(register.Set(ctx, []byte("a")))
	must(register.Set(ctx, []byte("b")))
	if v, found, err := register.Get(ctx); string(v) != "b" || !found || err != nil {
		t.Errorf("got %q, %v, %v; want b", v, found, err)
	}
}

// A client reuses its author for a key, so the value does not grow with each change.
func TestClientChangesAKeyAsOneAuthor(t *testing.T) {
	s := &replicatedStore{replicas: make([]version.Set, 1), draw: func(n int) int { return n - 1 }}
	c := New(s.conn(), Options{})
	size := 0
	for i := range 50 {
		if err := c.Counter("k").Add(context.Background(), 1); err != nil {
			t.Fatal(err)
		}
		if i == 0 {
			size = len(s.replicas[0].Versions[0].Value)
		}
	}

	if got := len(s.replicas[0].Versions[0].Value); got > size+4 {
		t.Errorf("the value took %d bytes, and %d after 50 changes", size, got)
	}
}

func TestGetOneResolvesSiblings(t *testing.T) {
	k := &singleKeyStore{}
	join := func(live [][]byte) (all []byte, _ error) {
		for _, v := range live {
			all = append(all, v...)
		}
		return all, nil
	}

	c := New(k.conn(), Options{})
	if v, found, err := c.GetOne(context.Background(), "k", join); string(v) != "milkbread" || !found || err != nil {
		t.Errorf("got %q, %v, %v; want milkbread", v, found, err)
	}
	if _, _, err := c.GetOne(context.Background(), "k", Only); !errors.Is(err, ErrConflict) {
		t.Errorf("got %v, want ErrConflict", err)
	}
	if v, err := Only([][]byte{[]byte("a"), []byte("a")}); string(v) != "a" || err != nil {
		t.Errorf("got %q, %v; want a", v, err)
	}
	if v, found, err := faultFreeClient().GetOne(context.Background(), "k", Only); v != nil || found || err != nil {
		t.Errorf("GetOne of a missing key = %q, %v, %v; want nil, false, nil", v, found, err)
	}

	// A value of another type is not overwritten.
	if err := c.Cart("k").Add(context.Background(), "eggs", 1); !errors.Is(err, store.ErrInvalid) || len(k.puts) > 0 {
		t.Errorf("got %v after %d puts, want ErrInvalid", err, len(k.puts))
	}
}

func ExampleClient_Cart() {
	c, err := Dial(Options{Addresses: []string{"127.0.0.1:7071", "127.0.0.1:7072"}})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer c.Close()
	ctx := context.Background()
	if err := c.Cart("cart:1").Add(ctx, "milk", 2); err != nil {
		fmt.Println(err)
	}
	// Includes adds from both sides of a healed partition.
	items, err := c.Cart("cart:1").Items(ctx)
	fmt.Println(items["milk"], err)
}

// A write can be stored although its reply was lost. If the client reused the author, its next
// write would get the same dot and one of the two would disappear.
func TestAuthorIsNotUsedAfterAnUnknownOutcome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		at, fate := 0, 7
		s := &replicatedStore{replicas: make([]version.Set, 2), draw: func(n int) int {
			if n == 8 {
				return fate
			}
			return at
		}}

		n, ctx := New(s.conn(), Options{}).Counter("k"), context.Background()
		add := func(want store.Outcome) {
			t.Helper()
			if err := n.Add(ctx, 1); Outcome(err) != want {
				t.Fatalf("%v is %v, want %v", err, Outcome(err), want)
			}
		}

		add(store.OutcomeOK)
		s.replicas[1] = s.replicas[0]
		fate = 2 // stored, and the answer lost
		add(store.OutcomeUnknown)
		at, fate = 1, 7
		add(store.OutcomeOK)
		s.replicas[1] = version.Merge(s.replicas[0], s.replicas[1])
		if got, err := n.Value(ctx); got != 3 || err != nil {
			t.Errorf("got %d, %v; want 3", got, err)
		}
	})
}
