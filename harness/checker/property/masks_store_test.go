package property_test

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"cartwheel/harness"
)

// A ringStore keeps three copies of each key on four nodes. Without any of the words of
// [ringDefects] and [masks] it is linearizable, and writes all copies at once.
type ringStore struct {
	words []string
	send  func(from, to harness.NodeID) bool // whether a packet arrives

	script idleScript

	mu           sync.Mutex
	log          map[string][]ringWrite
	writes, gets int
	lastWrite    time.Time
	timedOut     bool
}

// A ringWrite is a put or a delete.
type ringWrite struct {
	value    string // empty for a delete
	expires  time.Time
	readable time.Time
	arrives  map[harness.NodeID]time.Time
	listed   bool
	through  harness.NodeID
}

var ringNodes = []harness.NodeID{"n1", "n2", "n3", "n4"}

func (r *ringStore) has(word string) bool { return slices.Contains(r.words, word) }

// ringZones put n1 and n4 into one zone.
var ringZones = harness.Zones{"a", "b", "c"}

// hasZones reports whether the store has zones, and makes all claims about them.
func (r *ringStore) hasZones() bool {
	return slices.ContainsFunc(r.words, func(w string) bool { return strings.Contains(w, "zone") })
}

// unavailable reports whether a node reaches too few zones to serve.
func (r *ringStore) unavailable(n harness.NodeID) bool {
	reached := ringZones.Among(slices.DeleteFunc(slices.Clone(ringNodes), func(m harness.NodeID) bool {
		return m != n && !r.send(n, m)
	}))
	return len(reached) < 2 || len(reached) < 3 && r.has("needs-every-zone")
}

// preference returns all nodes, beginning with the three owners.
func (r *ringStore) preference(key string) []harness.NodeID {
	row, _, _ := strings.Cut(key, fieldMark)
	at := crc32.ChecksumIEEE([]byte(row)) % 4
	if r.hasZones() && !r.has("ignores-zones") {
		return [][]harness.NodeID{{"n1", "n2", "n3", "n4"}, {"n4", "n2", "n3", "n1"}}[at%2]
	}
	return slices.Concat(ringNodes[at:], ringNodes[:at])
}

func (r *ringStore) do(n harness.NodeID, op harness.Op) (harness.Reading, error) {
	time.Sleep(time.Millisecond)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.hasZones() && op.F != harness.GetLocal && op.F != harness.Owners && r.unavailable(n) {
		return harness.Reading{}, harness.NotDone(errors.New("unavailable"))
	}
	if op.Fields != nil {
		return r.doFields(n, op)
	}
	return r.doKey(n, op)
}

// fieldMark separates a row from a field in the keys of the log.
const fieldMark = "\x00"

func (r *ringStore) doFields(n harness.NodeID, op harness.Op) (harness.Reading, error) {
	for name, value := range op.Fields.Values {
		return harness.Reading{}, r.writeField(op.Key+fieldMark, name, value, op.Fields.Create)
	}

	got, afterEmpty := harness.Reading{Fields: map[string]string{}}, false
	for _, name := range op.Fields.Names {
		key := op.Key + fieldMark + name
		read, err := r.doKey(n, harness.Op{F: strings.TrimSuffix(op.F, "-fields"), Key: key})
		if err != nil {
			return got, err
		}
		if r.has("stale-beside-empty") && afterEmpty && op.F == harness.GetFields {
			read = r.read(key, func(w ringWrite) bool { return time.Since(w.readable) > time.Second })
		}
		for _, s := range read.Siblings {
			got.Fields[name] = s.Value
		}
		if r.has("fills-empty-field") && name == "b" {
			got.Fields[name] = "default"
		}
		afterEmpty = afterEmpty || read.Siblings == nil
	}
	return got, nil
}

func (r *ringStore) writeField(row, name string, value *string, creates bool) error {
	// The write is applied to a version of the row that lacks the last change of another field.
	other := row + map[string]string{"c": "d", "d": "c"}[name]
	if log := r.log[other]; r.has("whole-rows") && len(log) > 0 {
		r.log[other] = log[:len(log)-1]
	}
	if r.has("drops-field") && !creates && r.writes%4 == 0 {
		delete(r.log, row+"a")
	}
	if value != nil {
		return r.write(harness.Op{F: harness.Put, Key: row + name, Value: *value})
	}

	old := r.log[row+name]
	err := r.write(harness.Op{F: harness.Delete, Key: row + name})
	if r.has("field-returns") && len(old) > 0 { // repair brings the old value back, half a second later
		back := old[len(old)-1]
		back.readable = time.Now().Add(time.Second / 2)
		back.arrives = maps.Clone(back.arrives)
		for n := range back.arrives {
			back.arrives[n] = back.readable
		}
		r.log[row+name] = append(r.log[row+name], back)
	}
	return err
}

func (r *ringStore) doKey(n harness.NodeID, op harness.Op) (harness.Reading, error) {
	now := time.Now()
	switch {
	case r.has(op.F + "-fails"), r.has("set-unreadable") && op.F == harness.GetLocal &&
		strings.HasPrefix(op.Key, "set--") && now.Sub(r.lastWrite) < time.Second/4:
		return harness.Reading{}, harness.NotDone(errors.New("no such route"))
	case op.Page != nil:
		return harness.Reading{Listing: r.scan(*op.Page)}, nil
	case op.F == harness.Owners && n == "n2" &&
		(r.has("other-ring") || r.has("late-ring") && now.Sub(r.lastWrite) < time.Second):
		return harness.Reading{Owners: r.preference(op.Key)[1:]}, nil
	case op.F == harness.Owners:
		return harness.Reading{Owners: r.owners(op.Key)}, nil
	case op.F == harness.GetLocal:
		return r.read(op.Key, func(w ringWrite) bool {
			at, sent := w.arrives[n]
			return sent && !now.Before(at)
		}), nil
	case op.F != harness.Get:
		op.Node = n
		return harness.Reading{}, r.write(op)
	}

	got := r.read(op.Key, func(w ringWrite) bool {
		lags := r.has("stale-in-zone") || r.has("stale-across-zones") && ringZones.Of(n) != ringZones.Of(w.through)
		return !now.Before(w.readable) && (!lags || now.Sub(w.readable) > time.Second)
	})
	if r.gets++; r.has("garbage") && r.gets%20 == 0 && len(got.Siblings) > 0 {
		got.Siblings[0].Value = "garbage"
	}
	return got, nil
}

func (r *ringStore) owners(key string) []harness.NodeID {
	if r.has("owners-cuts-at-hash") {
		key, _, _ = strings.Cut(key, "#")
	}
	owners := r.preference(key)[:3]
	switch {
	case r.has("names-one-owner"):
		return owners[:1]
	case r.has("names-from-zero"):
		for i, n := range owners {
			owners[i] = harness.NodeID(fmt.Sprint("n", n[1]-'1'))
		}
	}
	return owners
}

func (r *ringStore) read(key string, has func(ringWrite) bool) (got harness.Reading) {
	for _, w := range slices.Backward(r.log[key]) {
		if has(w) {
			if w.value != "" && time.Now().Before(w.expires) {
				got.Siblings = []harness.Sibling{{Value: w.value}}
			}
			break
		}
	}
	return got
}

func (r *ringStore) write(op harness.Op) error {
	if r.has("one-timeout") && strings.Contains(op.Key, "#") && !r.timedOut {
		r.timedOut = true
		return context.DeadlineExceeded
	}

	r.writes++
	now, deletes, nodes := time.Now(), op.F == harness.Delete, r.preference(op.Key)
	r.lastWrite = now
	late := now.Add(400 * time.Millisecond)

	w := ringWrite{
		value: op.Value, expires: now.Add(1000 * time.Hour), readable: now,
		arrives: map[harness.NodeID]time.Time{nodes[0]: now, nodes[1]: now, nodes[2]: now},
		listed:  !deletes || r.has("lists-deleted"), through: op.Node,
	}
	if op.TTL > 0 && !r.has("never-expires") && (!r.has("keeps-values-of-faults") || !r.script.isActive.Load()) {
		w.expires = now.Add(op.TTL)
	}
	if op.TTL > 0 && r.has("expires-at-once") {
		w.expires = now.Add(op.TTL / 100)
	}
	if r.has("stale-reads") {
		w.readable = late
	}

	overwrites := !deletes && len(r.log[op.Key]) > 0
	if r.has("lazy-overwrites") && overwrites || r.has("lazy-deletes") && deletes {
		w.arrives[nodes[1]], w.arrives[nodes[2]] = late, late
	}
	if r.has("lazy-zone") {
		w.arrives[nodes[2]] = late
	}

	if r.has("spare-copy") && len(r.log[op.Key]) == 0 {
		w.arrives[nodes[3]] = now
	}
	if r.has("one-copy") {
		delete(w.arrives, nodes[1])
	}
	if r.has("one-copy") || r.has("skips-an-owner") || r.has("skips-for-sets") && strings.HasPrefix(op.Key, "set--") ||
		r.has("skips-for-hash") && strings.Contains(op.Key, "#") {
		delete(w.arrives, nodes[2])
	}

	timesOut := r.has("timeouts") && r.writes%5 == 0 && !strings.Contains(op.Key, "probe")
	if lost := timesOut && r.writes%2 == 0 || r.has("ignores-deletes") && deletes; !lost {
		r.log[op.Key] = append(r.log[op.Key], w)
	}
	if timesOut {
		return context.DeadlineExceeded
	}
	return nil
}

func (r *ringStore) scan(p harness.Page) *harness.Listing {
	page := new(harness.Listing)
	for _, key := range slices.Sorted(maps.Keys(r.log)) {
		if len(r.log[key]) == 0 { // "whole-rows" has undone its only write
			continue
		}
		last := r.log[key][len(r.log[key])-1]
		key, isRow := strings.CutSuffix(key, fieldMark+"a")
		if strings.Contains(key, fieldMark) || isRow && r.has("unlisted-rows") {
			continue
		}
		if !strings.HasPrefix(key, p.Prefix) || key <= p.After || !last.listed || !time.Now().Before(last.expires) {
			continue
		}
		if len(page.Keys) == p.Limit {
			page.Next = page.Keys[p.Limit-1]
			break
		}
		page.Keys = append(page.Keys, key)
	}
	return page
}
