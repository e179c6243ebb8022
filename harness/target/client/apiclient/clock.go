package apiclient

import (
	"fmt"
	"maps"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// mergeClocks returns the least vector clock that covers both clocks, in the same form. merged is
// nil, or the result of an earlier call. These forms are known, also inside an object:
//
//	{"a": 2, "b": 1}
//	[2, 1]
//	[["a", 2], ["b", 1]]
//	[{"node": "a", "counter": 2}, {"node": "b", "counter": 1}]
func mergeClocks(merged, clock any) (any, error) {
	switch clock := clock.(type) {
	case nil:
		return merged, nil
	case map[string]any:
		earlier, _ := merged.(map[string]any)
		return mergeFields(earlier, clock, "")
	case []any:
		earlier, _ := merged.([]any)
		return mergeEntries(earlier, clock)
	}

	counter := parseCounter(clock)
	if counter == nil {
		return nil, fmt.Errorf("%.80s is not a counter", encodeJSON(clock))
	}
	if earlier := parseCounter(merged); earlier != nil && earlier.Cmp(counter) > 0 {
		return merged, nil
	}
	return clock, nil
}

// parseCounter returns the value of a number or of a timestamp, which many clocks have for pruning.
// It returns nil for anything else. Protobuf writes large numbers as strings.
func parseCounter(value any) *big.Float {
	if t, err := time.Parse(time.RFC3339, textOf(value)); err == nil {
		return new(big.Float).SetInt64(t.UnixNano())
	}
	number, _ := new(big.Float).SetString(textOf(value))
	return number
}

// mergeFields merges two objects field by field, except for the field that names their node.
func mergeFields(earlier, clock map[string]any, nodeField string) (merged map[string]any, err error) {
	merged = map[string]any{}
	maps.Copy(merged, earlier)
	for _, name := range slices.Sorted(maps.Keys(clock)) {
		if name == nodeField && name != "" {
			merged[name] = clock[name]
		} else if merged[name], err = mergeClocks(merged[name], clock[name]); err != nil {
			return nil, err
		}
	}
	return merged, nil
}

// mergeEntries merges two lists that have an entry for each node.
func mergeEntries(earlier, clock []any) (merged []any, err error) {
	merged = append([]any{}, earlier...)
	positions := map[string]int{}
	for i, entry := range earlier {
		positions[nodeOfEntry(entry, i)] = i
	}

	for i, entry := range clock {
		at, known := positions[nodeOfEntry(entry, i)]
		if !known {
			at, merged = len(merged), append(merged, nil)
		}
		if merged[at], err = mergeEntry(merged[at], entry); err != nil {
			return nil, err
		}
	}
	return merged, nil
}

func mergeEntry(earlier, entry any) (any, error) {
	switch entry := entry.(type) {
	case map[string]any:
		if field := nodeFieldOf(entry); field != "" {
			fields, _ := earlier.(map[string]any)
			return mergeFields(fields, entry, field)
		}
	case []any:
		if len(entry) > 1 {
			items, _ := earlier.([]any)
			counters, err := mergeEntries(items[min(1, len(items)):], entry[1:])
			return append([]any{entry[0]}, counters...), err
		}
	default:
		return mergeClocks(earlier, entry)
	}
	return nil, fmt.Errorf("the entry %.80s does not name one node", encodeJSON(entry))
}

// nodeOfEntry identifies the node of the entry at a position of a list.
func nodeOfEntry(entry any, position int) string {
	if fields, ok := entry.(map[string]any); ok {
		return textOf(fields[nodeFieldOf(fields)])
	}
	if items, ok := entry.([]any); ok && len(items) > 0 {
		return textOf(items[0])
	}
	return strconv.Itoa(position)
}

var nodeFieldPattern = regexp.MustCompile(`(?i)(node|server|replica|actor|host|name|key|port|id)$`)

// nodeFieldOf returns the field of an entry that names its node, or "" if that is in doubt.
func nodeFieldOf(entry map[string]any) string {
	var texts, named []string
	for name, value := range entry {
		if _, isString := value.(string); isString && parseCounter(value) == nil {
			texts = append(texts, name)
		}
		if nodeFieldPattern.MatchString(name) {
			named = append(named, name)
		}
	}

	switch {
	case len(named) == 1:
		return named[0]
	case len(texts) == 1:
		return texts[0]
	}
	return ""
}
