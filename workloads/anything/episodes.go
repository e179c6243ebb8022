package anything

import (
	"cmp"
	"fmt"
	"strconv"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/generator"
	"cartwheel/harness/history/episodetheme"
	"cartwheel/workloads"
)

// EpisodesName is the name of [Episodes].
const EpisodesName = "episodes"

// callsPerEpisode is the approximate number of requests in an episode.
const callsPerEpisode = 10

// Episodes returns the workload of model-based tests. Each operation is an episode: a sequence of
// random calls whose answers are compared with those of a model.
func Episodes() harness.Workload {
	return harness.Workload{
		Name: EpisodesName,
		Doc:  "every call of the client library with any arguments, in short model-based test sequences",
		Generator: func(s harness.Setup) harness.Generator {
			return generator.Stagger(cmp.Or(s.Rate, defaultRate)/callsPerEpisode, s.Seed, episodeGenerator(0))
		},
		Replay: func(s harness.Setup, steps []harness.Step) harness.Generator {
			return generator.Replay(steps, s.Time, episodeGenerator(0))
		},
		Invoke: harness.Workload{}.Perform,
		Checkers: append(checker.Under(checker.Claims{Mode: checker.Sloppy}, checker.Audits()),
			checker.ExceptAfterDiskLoss(datatype.Episodes())),
		Events: []harness.Event{{
			Name: "a test sequence completed",
			Count: workloads.MatchingOpCounter(func(op harness.Op) bool {
				return op.F == harness.Episode && op.Kind == harness.OK
			}),
		}},
	}
}

// An episodeGenerator generates episodes. Its value is the number generated so far.
type episodeGenerator int

func (n episodeGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	op := harness.Op{
		Process: oneOf(c.Rand, c.Free...),
		F:       harness.Episode,
		Key:     fmt.Sprint("episode", n),
		Action:  oneOf(c.Rand, episodetheme.All()...),
		Element: strconv.FormatUint(c.Rand.Uint64(), 10),
	}
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, n + 1
}

func (n episodeGenerator) Update(harness.GenContext, harness.Op) harness.Generator { return n }

func (episodeGenerator) Fill(_ int, s harness.Step) (harness.Op, bool) {
	return harness.Op{F: s.F, Key: s.Key, Action: s.Action, Element: s.Element}, true
}

func (n episodeGenerator) Saw(int, harness.Op) generator.Memory { return n }
