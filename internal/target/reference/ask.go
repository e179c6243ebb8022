package reference

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/target/cartwheel"
)

// askSeparator stands before each word of an ask in the name of a workload.
const askSeparator = "."

var (
	quorums = []string{"strict", "sloppy"}
	repairs = []string{"async", "blocking", "none", "sampled"}
)

// An ask is what the requests of a workload ask for. Zero values leave it to the workload.
type ask struct {
	r, w                       int
	quorum, repair, durability string
}

// of returns the workload with such requests.
func (a ask) of(w harness.Workload) harness.Workload {
	if a == (ask{}) {
		return w
	}
	w.Read.R = cmp.Or(a.r, w.Read.R)
	w.Write.W = cmp.Or(a.w, w.Write.W)
	w.Read.Repair = cmp.Or(a.repair, w.Read.Repair)
	w.Write.Durability = cmp.Or(a.durability, w.Write.Durability)
	if a.quorum != "" {
		w.Read.Strict, w.Write.Strict = a.quorum == "strict", a.quorum == "strict"
	}
	w.Invoke = w.Perform
	return w
}

// parseAsk reads words such as "r1.w3.strict.blocking", in any order.
func parseAsk(words string) (a ask, err error) {
	copies := cartwheel.Replicas
	for word := range strings.SplitSeq(words, askSeparator) {
		n, _ := strconv.Atoi(strings.TrimLeft(word, "rw")) // 0 if it is no number
		fits := 1 <= n && n <= copies
		switch {
		case fits && word == fmt.Sprint("r", n) && a.r == 0:
			a.r = n
		case fits && word == fmt.Sprint("w", n) && a.w == 0:
			a.w = n
		case slices.Contains(quorums, word) && a.quorum == "":
			a.quorum = word
		case slices.Contains(repairs, word) && a.repair == "":
			a.repair = word
		default:
			return ask{}, fmt.Errorf("%q: want at most one each of r1 to r%d; w1 to w%[2]d; %s; %s",
				word, copies, strings.Join(quorums, ", "), strings.Join(repairs, ", "))
		}
	}
	return a, nil
}

// String returns the end of a workload's name.
func (a ask) String() (words string) {
	for _, word := range []string{fmt.Sprint("r", a.r), fmt.Sprint("w", a.w), a.quorum, a.repair} {
		if word != "" && word != "r0" && word != "w0" {
			words += askSeparator + word
		}
	}
	return words
}

// drawAsk draws one under which a workload is promised as much as before. Strict quorums still
// overlap and repair as they did. What sloppy ones promise holds for all requests.
func drawAsk(r *rand.Rand, w harness.Workload) ask {
	if w.Read.R == 0 || r.IntN(3) == 0 {
		return ask{}
	}
	copies := cartwheel.Replicas
	a := ask{r: 1 + r.IntN(copies), w: 1 + r.IntN(copies)}
	if w.Read.Strict {
		a.w = max(a.w, copies+1-a.r)
		return a
	}
	a.quorum, a.repair = quorums[r.IntN(len(quorums))], repairs[r.IntN(len(repairs))]
	return a
}
