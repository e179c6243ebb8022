package main

import (
	"fmt"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/reference"
)

// describeReferenceWorkloads writes what each workload of the reference store does and requires.
func describeReferenceWorkloads(b *strings.Builder) {
	b.WriteString("\nWorkloads, for --workload NAME; 'go doc cartwheel/workloads' says how to vary and combine them\n")
	for _, name := range reference.WorkloadNames() {
		w, _ := reference.Workload(name) // every listed workload exists
		if w.Control {
			name += " (expected failure)"
		}
		fmt.Fprintf(b, "  %s\n    %s\n    requests: %s\n", name, w.Doc, describeRequestOptions(w))

		var events []string
		for _, e := range w.Events {
			events = append(events, e.Name)
		}
		if settings := describeNodeSettings(w.Store); settings != "" {
			fmt.Fprintf(b, "    node settings: %s\n", settings)
		}
		if len(events) > 0 {
			fmt.Fprintf(b, "    required events: %s\n", strings.Join(events, "; "))
		}
	}
}

// describeRequestOptions describes a workload's request options. Options that it does not set come
// from the key's bucket.
func describeRequestOptions(w harness.Workload) string {
	var words []string
	if w.Read.R > 0 || w.Write.W > 0 {
		words = append(words, fmt.Sprintf("R=%d W=%d", w.Read.R, w.Write.W))
	}

	switch {
	case w.Read.Strict && w.Write.Strict:
		words = append(words, "strict")
	case w.Read.R > 0:
		words = append(words, "sloppy")
	}

	if w.Read.Repair != "" {
		words = append(words, "repair "+w.Read.Repair)
	}
	if w.Write.Durability != "" {
		words = append(words, "durability "+w.Write.Durability)
	}
	if w.Write.Attempts > 1 {
		words = append(words, fmt.Sprintf("%d attempts", w.Write.Attempts))
	}
	if len(words) == 0 {
		return "by the bucket"
	}
	return strings.Join(words, ", ")
}

// describeNodeSettings describes a workload's non-default node settings.
func describeNodeSettings(o harness.StoreOptions) string {
	var words []string
	if o.NoAntiEntropy {
		words = append(words, "no anti-entropy")
	}
	if o.HintBytes > 0 {
		words = append(words, fmt.Sprintf("room for %d B of hints", o.HintBytes))
	}

	if o.HintRate > 0 {
		words = append(words, fmt.Sprintf("%d B of hints a second", o.HintRate))
	}
	if o.FlushAfter > 0 {
		words = append(words, fmt.Sprintf("flushes after %v", o.FlushAfter))
	}
	if o.TombstoneInterval > 0 {
		words = append(words, fmt.Sprintf("collects tombstones every %v", o.TombstoneInterval))
	}
	return strings.Join(words, ", ")
}
