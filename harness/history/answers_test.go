package history

import (
	"io"
	"strconv"
	"testing"
	"time"

	"cartwheel/harness"
)

func TestWriterKeepsFewWholeAnswers(t *testing.T) {
	w := NewWriter(io.Discard, func() time.Duration { return 0 })
	countKept := func(forms int, doubt harness.AnswerDoubt) (kept int) {
		for i := range 5000 {
			a := &harness.Answer{Form: strconv.Itoa(i % forms), Doubt: doubt, Text: "status 200"}
			op, err := w.Append(harness.Op{Kind: harness.OK, F: harness.Put, Answer: a})
			if err != nil || op.Answer.Form != a.Form || op.Answer.Doubt != doubt {
				t.Fatalf("got %+v and %v, want the form and the doubt of %+v", op.Answer, err, a)
			}
			if op.Answer.Text != "" {
				kept++
			}
		}
		return kept
	}

	if got := countKept(5000, ""); got != 200 {
		t.Errorf("all answers differ: got %d whole ones, want 200", got)
	}
	if got := countKept(2, harness.AnswerUndescribed); got != 6 {
		t.Errorf("two undescribed forms after those: got %d whole answers, want 6", got)
	}
}
