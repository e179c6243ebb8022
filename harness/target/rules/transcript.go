package rules

import (
	"fmt"
	"slices"
	"strings"
)

const (
	transcriptExchangesMax = 3   // a wrong answer, and the writes that it should have shown
	transcriptLineBytesMax = 300 // bytes
)

// A transcript has the last requests and answers of the rule that is being checked.
type transcript struct{ exchanges []string }

// add notes a request and its answer. A read that is repeated until it shows a write counts once.
func (t *transcript) add(request, answer string) {
	sent := "> " + truncateLine(request) + "\n< "
	if last := len(t.exchanges) - 1; last >= 0 && strings.HasPrefix(t.exchanges[last], sent) {
		t.exchanges = t.exchanges[:last]
	}
	if answer == "" {
		answer = "(no answer)"
	}
	t.exchanges = append(t.exchanges, sent+truncateLine(answer))
	t.exchanges = slices.Delete(t.exchanges, 0, max(0, len(t.exchanges)-transcriptExchangesMax))
}

// drain returns the transcript, and empties it.
func (t *transcript) drain() string {
	text := strings.Join(t.exchanges, "\n")
	t.exchanges = nil
	return text
}

func truncateLine(line string) string {
	line = strings.TrimSpace(line)
	if len(line) <= transcriptLineBytesMax {
		return line
	}
	return fmt.Sprintf("%s... (%d bytes)", strings.ToValidUTF8(line[:transcriptLineBytesMax], ""), len(line))
}
