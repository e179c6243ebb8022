package reference

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"cartwheel/harness"
)

// optionSeparator precedes each request option in a workload's name, as in "cart.r1.strict".
const optionSeparator = "."

var (
	quorumModes = []string{"strict", "sloppy"}
	repairModes = []string{"async", "blocking", "none", "sampled"}
)

// A requestOptions overrides the options of a workload's requests. Zero fields keep the workload's
// own.
type requestOptions struct {
	r, w                       int
	quorum, repair, durability string
}

// applyTo returns w with these options applied.
func (a requestOptions) applyTo(w harness.Workload) harness.Workload {
	if a.quorum == "strict" {
		w = withQuorumsChecker(w)
	}

	w.Read.R = cmp.Or(a.r, w.Read.R)
	w.Write.W = cmp.Or(a.w, w.Write.W)
	w.Read.Repair = cmp.Or(a.repair, w.Read.Repair)
	w.Write.Durability = cmp.Or(a.durability, w.Write.Durability)
	if a.quorum != "" {
		w.Read.Strict, w.Write.Strict = a.quorum == "strict", a.quorum == "strict"
	}

	if a != (requestOptions{}) {
		w.Invoke = w.Perform
	}
	if w.RoundsGenerator != nil {
		w.RoundsGenerator = episodeGenerator(w, a)
	}
	return w
}

// parseRequestOptions reads words such as "r1.w3.strict.blocking", in any order.
func parseRequestOptions(words string) (a requestOptions, err error) {
	copies := Replicas
	for word := range strings.SplitSeq(words, optionSeparator) {
		n, _ := strconv.Atoi(strings.TrimLeft(word, "rw")) // 0 if it is not a number
		fits := 1 <= n && n <= copies
		switch {
		case fits && word == fmt.Sprint("r", n) && a.r == 0:
			a.r = n
		case fits && word == fmt.Sprint("w", n) && a.w == 0:
			a.w = n
		case slices.Contains(quorumModes, word) && a.quorum == "":
			a.quorum = word
		case slices.Contains(repairModes, word) && a.repair == "":
			a.repair = word
		default:
			return requestOptions{}, fmt.Errorf("%q: want at most one each of r1 to r%d; w1 to w%[2]d; %s; %s",
				word, copies, strings.Join(quorumModes, ", "), strings.Join(repairModes, ", "))
		}
	}
	return a, nil
}

// String returns the options as the suffix of a workload's name.
func (a requestOptions) String() (words string) {
	for _, word := range []string{fmt.Sprint("r", a.r), fmt.Sprint("w", a.w), a.quorum, a.repair} {
		if word != "" && word != "r0" && word != "w0" {
			words += optionSeparator + word
		}
	}
	return words
}

// randomRequestOptions picks random request options that preserve the workload's guarantees. Strict
// quorums still overlap and keep their repair mode. The guarantees of sloppy quorums hold for any
// options.
func randomRequestOptions(r *rand.Rand, w harness.Workload) requestOptions {
	if w.Read.R == 0 || r.IntN(3) == 0 {
		return requestOptions{}
	}
	copies := Replicas
	a := requestOptions{r: 1 + r.IntN(copies), w: 1 + r.IntN(copies)}
	if w.Read.Strict {
		a.w = max(a.w, copies+1-a.r)
		return a
	}
	a.quorum, a.repair = quorumModes[r.IntN(len(quorumModes))], repairModes[r.IntN(len(repairModes))]
	return a
}
