package logs

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestExcerptKeepsTheLinesAroundItsFocus(t *testing.T) {
	e := Excerpt{Key: "k1", To: time.Minute, Focus: 20 * time.Second}
	for _, name := range []string{"n1.log", "n2.log"} { // one log is read after the other
		for second := range 40 {
			for _, text := range []string{"read k1", fmt.Sprintf("error in request %x", 0x1a00+second)} {
				e.addLineIfRelevant(&logSource{name: name, text: text, at: int64(1000 * second)})
			}
		}
	}

	var want []string
	for second := 19; second < 25; second++ {
		want = append(want,
			fmt.Sprintf("+%d.000 s  n1.log: read k1", second), fmt.Sprintf("+%d.000 s  n2.log: read k1", second))
		if second == 20 {
			want = append(want, "+20.000 s  n1.log: error in request 1a14")
		}
	}
	if diff := cmp.Diff(want, e.Lines(nil)); diff != "" {
		t.Errorf("lines (-want +got):\n%s", diff)
	}
}
