package ddmin

import (
	"strings"
	"testing"
)

func TestMinimizeLeavesOnlyNeededPartsUnlessStopped(t *testing.T) {
	for triesMax, want := range map[int]string{0: "abcdefg", 1000: "bf"} {
		text, tries := "abcdefg", 0
		hasShrunk := Input{
			Len:        func() int { return len(text) },
			ShouldStop: func() bool { return tries == triesMax },
			TryRemove: func(from, to int) bool {
				tries++
				rest := text[:from] + text[to:]
				has := func(part string) bool { return strings.Contains(rest, part) }
				fails := has("b") && has("f") && (has("a") || !has("e")) // a can go only after e
				if fails {
					text = rest
				}
				return fails
			},
		}.Minimize(len(text))

		if text != want || hasShrunk != (triesMax > 0) {
			t.Errorf("at most %d tries: got %q and %t, want %q", triesMax, text, hasShrunk, want)
		}
	}
}
