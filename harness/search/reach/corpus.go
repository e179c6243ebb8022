package reach

import (
	"bufio"
	"fmt"
	"io"
	"iter"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const (
	mutateEvery    = 3  // every third seed is a mutation
	newestSeedsMax = 16 // only this many of the newest seeds are mutated; they reach the rarest code
)

// A Corpus holds the seeds that reached new code. The zero value is empty. It is safe for
// concurrent use.
type Corpus struct {
	mu     sync.Mutex
	seeds  []uint64
	loaded []uint64 // read from the corpus of an earlier search
}

var seedFlag = regexp.MustCompile(`--seed[ =]+(\S+)`)

// Read loads the seeds of a corpus.txt. [Corpus.Seeds] then yields them first.
func (c *Corpus) Read(r io.Reader) error {
	lines := bufio.NewScanner(transform.NewReader(r, unicode.BOMOverride(transform.Nop)))
	for n := 1; lines.Scan(); n++ {
		command, _, _ := strings.Cut(lines.Text(), "#")
		if strings.TrimSpace(command) == "" {
			continue
		}
		found := seedFlag.FindStringSubmatch(command)
		if found == nil {
			return fmt.Errorf("line %d: want a command with --seed, as in corpus.txt", n)
		}
		seed, err := strconv.ParseUint(found[1], 10, 64)
		if err != nil {
			return fmt.Errorf("line %d: %.40q is not a seed", n, found[1])
		}
		c.loaded = append(c.loaded, seed)
	}
	return lines.Err()
}

// Keep adds a seed.
func (c *Corpus) Keep(seed uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seeds = append(c.seeds, seed)
}

func (c *Corpus) newestSeeds() []uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.seeds[max(0, len(c.seeds)-newestSeedsMax):]
}

// Seeds yields count distinct seeds. The seeds loaded by Read come first. Then come consecutive
// seeds starting at first, interleaved with mutations of the seeds kept so far.
func (c *Corpus) Seeds(first uint64, count int, mutate func(uint64, *rand.Rand) uint64) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		r, next, tried := rand.New(rand.NewPCG(first, 0)), first, map[uint64]bool{}
		for i := 0; len(tried) < count; i++ {
			seed := next
			switch young := c.newestSeeds(); {
			case i < len(c.loaded):
				seed = c.loaded[i]
			case i%mutateEvery == 0 && len(young) > 0:
				seed = mutate(young[r.IntN(len(young))], r)
			default:
				next++
			}
			if !tried[seed] && !yield(seed) {
				return
			}
			tried[seed] = true
		}
	}
}
