package counter

import (
	"encoding/json"
	"fmt"
	"maps"

	"cartwheel/harness"
)

// A Value is the content of a counter.
type Value struct {
	ID   string `json:"id"` // unique among all puts of a run
	Sums        // of all sessions that the writer knew
}

// Sums has what each session has counted up and down, by the session's name.
type Sums struct {
	Up   map[string]int `json:"up"`
	Down map[string]int `json:"down"`
}

// Encode returns the value as it is stored.
func (v Value) Encode() string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("counter: encode %v: %v", v, err)) // strings and numbers always marshal
	}
	return string(b)
}

// Merge returns the greatest sum of each session in all siblings. Tombstones and values that no
// client wrote add nothing; the checkers report the latter.
func Merge(siblings []harness.Sibling) Sums {
	s := Sums{Up: map[string]int{}, Down: map[string]int{}}
	for _, sib := range siblings {
		var v Value
		if sib.Tombstone || json.Unmarshal([]byte(sib.Value), &v) != nil {
			continue
		}
		s = s.mergeMax(v.Sums)
	}
	return s
}

// mergeMax returns the greater sum of each session. It does not change its arguments.
func (s Sums) mergeMax(o Sums) Sums {
	return Sums{Up: maxByKey(s.Up, o.Up), Down: maxByKey(s.Down, o.Down)}
}

func maxByKey(a, b map[string]int) map[string]int {
	out := maps.Clone(a)
	if out == nil {
		out = map[string]int{}
	}
	for who, n := range b {
		out[who] = max(out[who], n)
	}
	return out
}
