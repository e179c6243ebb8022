package coordinator_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// Each node's answer is written like "a1 b2 c3† ...". A word is a key and the number of its writes
// that the node has seen. † marks a delete, and "..." means that more keys follow.
func TestListingMergesWhatTheOwnersHave(t *testing.T) {
	for _, c := range []struct {
		name string
		said [3]string // each owner's answer; "!": an error; "?": damaged records
		want string
	}{
		{"equal", [3]string{"a1 b1", "a1 b1", "a1 b1"}, "a b"},
		{"one has a key", [3]string{"", "b1", "a1"}, "a b"},
		{"a delete is newer than a value", [3]string{"a1 b1", "a2†", "a1"}, "b"},
		{"a value is newer than a delete", [3]string{"a3", "a2†", "a1"}, "a"},
		{"one is silent", [3]string{"a1", "!", "b1"}, "a b"},
		{"one has damaged records", [3]string{"a1", "b1", "?"}, "a b"},
		{"two are silent", [3]string{"!", "a1", "!"}, "1 of 2 owners"},
		{"two cannot tell", [3]string{"?", "a1", "!"}, "1 of 2 owners"},
		{"a page ends where the first node does", [3]string{"a1 c1 ...", "a1 b1 c1 d1", "c1 d1"}, "a b c, after c"},
		{"a page of deletes", [3]string{"a2† ...", "a2† b1 ...", "a2† b1 ..."}, ", after a"},
		{"a full page", [3]string{"a1 b1 c1 d1 e1", "", ""}, "a b c d, after d"},
	} {
		t.Run(c.name, func(t *testing.T) {
			withCluster(t, 0, func(t *testing.T, tc *testCluster) {
				tc.keys = func(position int, want storage.KeyRange) (storage.KeyPage, error) {
					if want.After != "" {
						return storage.KeyPage{}, errors.New("no further answer")
					}
					return parsePage(t, c.said[position])
				}
				page, err := tc.c.List(context.Background(), "", "", 4)
				got := strings.Trim(fmt.Sprint(page.Keys), "[]")
				if page.Next != "" {
					got += ", after " + string(page.Next)
				}
				if err == nil && got != c.want ||
					err != nil && (!errors.Is(err, store.ErrNoQuorum) || !strings.Contains(err.Error(), c.want)) {
					t.Errorf("got %q, %v, want %q", got, err, c.want)
				}
			})
		})
	}
}

func TestListSkipsDeletedKeysInFewBatches(t *testing.T) {
	withCluster(t, 0, func(t *testing.T, c *testCluster) {
		const deleted = 3000
		var limits []int
		c.keys = func(position int, want storage.KeyRange) (page storage.KeyPage, err error) {
			if position == 0 {
				limits = append(limits, want.Limit)
			}
			for i := 0; i < deleted+2 && !page.More; i++ {
				if key := store.Key(fmt.Sprintf("%04d", i)); key > want.After {
					v := version.Version{Dot: version.Dot{Counter: 1}, Tombstone: i < deleted}
					page.States = append(page.States, storage.State{Key: key, Set: version.Set{}.Put(nil, v)})
					page.More = len(page.States) == want.Limit
				}
			}
			return page, nil
		}

		page, err := c.c.List(t.Context(), "", "", 1)
		got := fmt.Sprintf("%v, after %s, asked for %v", page.Keys, page.Next, limits)
		if want := "[3000], after 3000, asked for [1 32 1000 1000 1000]"; err != nil || got != want {
			t.Errorf("got %s, %v, want %s", got, err, want)
		}
	})
}

func parsePage(t *testing.T, said string) (page storage.KeyPage, err error) {
	actor := version.Actor{Node: 1, Epoch: 1}
	for word := range strings.FieldsSeq(said) {
		switch word {
		case "!":
			return page, errors.New("no answer")
		case "?":
			page.Unreadable = []ring.Partition{0}
			continue
		case "...":
			page.More = true
			continue
		}

		var writes uint64
		if _, err := fmt.Sscanf(word[1:], "%d", &writes); err != nil {
			t.Fatal(err)
		}

		last := version.Version{
			Dot:       version.Dot{Actor: actor, Counter: writes},
			Tombstone: strings.HasSuffix(word, "†"),
		}
		page.States = append(page.States, storage.State{
			Key: store.Key(word[:1]), Set: version.Set{}.Put(nil, last),
		})
	}
	return page, nil
}
