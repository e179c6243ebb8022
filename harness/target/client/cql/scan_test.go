package cql

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"cartwheel/harness"
)

// The values are those that Cassandra's Go driver expects, in its package internal/murmur.
func TestTokensAreCassandras(t *testing.T) {
	const signed = "\x00\x10\x43\x27\x52\x9f\xb6\x45\xdd\x00\xb8\x83\xec\x39\xae\x44\x8b\xb8" +
		"\x00\x00\x04\x00\x06\x6a\x6b\x00"
	for key, want := range map[string]uint64{
		"hello":            0xcbd8a7b341bd9b02,
		"012345678901234":  0xa4b203bb1d90b9a3,
		"0123456789012345": 0xa3293ad698ecb99a,
		signed:             1<<64 - 9223371632693506265,
	} {
		if got := uint64(murmur3Token(key)); got != want {
			t.Errorf("%q: got %x, want %x", key, got, want)
		}
	}
}

func TestListingNeedsFewPagesHoweverANodeCountsRows(t *testing.T) {
	var table []string
	for i := range 3 * largePage {
		table = append(table, fmt.Sprint(i%500, "-", i))
	}

	slices.SortFunc(table, func(a, b string) int { return cmp.Compare(murmur3Token(a), murmur3Token(b)) })
	other := func(key string) bool { return !strings.HasPrefix(key, "7-") }
	want := slices.DeleteFunc(slices.Clone(table), other)
	for _, countsAll := range []bool{false, true} {
		p := harness.Page{Limit: 2}
		read := func(state []byte, size int) (keys []string, next []byte, _ error) {
			if !countsAll && size != p.Limit {
				t.Fatal("the client does the paging for a node that fills its pages")
			}
			row, _ := strconv.Atoi(string(state))
			for ; row < len(table) && size > 0; row++ {
				if !other(table[row]) {
					keys = append(keys, table[row])
				}
				if countsAll || !other(table[row]) {
					size--
				}
			}
			if row < len(table) {
				next = []byte(strconv.Itoa(row))
			}
			return keys, next, nil
		}

		var got []string
		for pages := 0; pages == 0 || p.After != ""; pages++ {
			page, err := listPage(p, read)
			if err != nil || len(page.Keys) > p.Limit || pages > len(want) {
				t.Fatalf("page %d: got %v, %v; want at most %d keys, and an end", pages, page, err, p.Limit)
			}
			got = append(got, page.Keys...)
			p.After = page.Next
		}

		if !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
