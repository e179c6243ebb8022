package spec

import (
	"cmp"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/onsi/ginkgo/v2"

	"cartwheel/harness/reference"
	"cartwheel/harness/suite"
)

// Quorums are the reference store's N, R and W: the replicas of a key, and how many of them a read
// and a write wait for.
type Quorums struct{ N, R, W int }

// defaultQuorums are Dynamo's usual ones (section 6 of the paper).
var defaultQuorums = Quorums{N: 3, R: 2, W: 2}

const (
	replicasMax   = 7
	fallbackNodes = 2 // a cluster has so many nodes besides the owners of a key
)

// CurrentQuorums returns the variables N, R and W, and fails the spec if they are invalid.
func CurrentQuorums(lookup func(string) (string, bool)) Quorums {
	ginkgo.GinkgoHelper()
	q, err := readQuorums(lookup)
	failOnInvalidSettings(err)
	return q
}

// readQuorums reads N, R and W. R and W are a majority of N unless they are set.
func readQuorums(lookup func(string) (string, bool)) (q Quorums, err error) {
	read := func(name string, usual, least, most int) int {
		text, _ := lookup(name)
		n, _ := strconv.Atoi(cmp.Or(text, strconv.Itoa(usual))) // 0 if it is not a number
		if n < least || n > most {
			err = cmp.Or(err, fmt.Errorf("%s=%q: must be a number from %d to %d", name, text, least, most))
		}
		return n
	}

	q.N = read("N", defaultQuorums.N, reference.ReplicasMin, replicasMax)
	q.R = read("R", q.N/2+1, 1, q.N)
	q.W = read("W", q.N/2+1, 1, q.N)
	return q, err
}

// applyTo returns a test with these quorums. If they do not suit its workload, needs says what would.
func (q Quorums) applyTo(k suite.Config) (_ suite.Config, needs string) {
	w, err := reference.Workload(cmp.Or(k.Workload, reference.DefaultWorkload))
	switch {
	case q == defaultQuorums || !isReferenceStore(k) || err != nil: // the run reports the error
		return k, ""
	case w.Control || w.Read.R != defaultQuorums.R || w.Write.W != defaultQuorums.W:
		return k, "the default N, R and W"
	case w.Read.Strict && q.R+q.W <= q.N:
		return k, "R + W > N"
	}

	k.R, k.W = cmp.Or(k.R, q.R), cmp.Or(k.W, q.W)
	k.Nodes = cmp.Or(k.Nodes, q.N+fallbackNodes)
	k.Settings = strings.TrimSuffix(fmt.Sprintf("replicas=%d,%s", q.N, k.Settings), ",")
	return k, ""
}

func isReferenceStore(k suite.Config) bool {
	return k.Target == "" && k.Client == "" && !hasFlag(k, "compose")
}

func hasFlag(k suite.Config, name string) bool {
	flags, _ := url.ParseQuery(k.Flags) // the run reports errors
	return flags.Has(name)
}
