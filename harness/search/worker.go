package search

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash"
	"hash/fnv"
	"io"
	"os"

	"cartwheel/harness"
	"cartwheel/harness/launch"
	"cartwheel/harness/reference/sim/wire"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/search/replay"
	"cartwheel/harness/search/seeds"
	"cartwheel/harness/search/shrink"
)

// ServeAsWorker makes this process a worker: it runs or shrinks the seeds that it reads.
func (s Search) ServeAsWorker(ctx context.Context, in io.Reader, out io.Writer) error {
	do := s.runSeed
	if s.ShrinkDir != "" {
		do = s.shrinkSeed
	}
	return seeds.Work(in, out, func(j seeds.Job) seeds.Report { return do(ctx, j) })
}

// runSeed reports the verdict of a seed, and a hash of its history and packets.
func (s Search) runSeed(ctx context.Context, j seeds.Job) seeds.Report {
	sum, lines := fnv.New64a(), hashingLineCounter{hash: fnv.New64a()}
	run := s.JobForSeed(j.Seed)
	run.Journal = &lines
	run.Packets = func(t wire.Tally) {
		_, _ = sum.Write(binary.BigEndian.AppendUint64(nil, t.Packets)) // a hash never fails
		_, _ = sum.Write(binary.BigEndian.AppendUint64(nil, t.Sum))
	}
	res, err := launch.Run(ctx, run)

	_, _ = sum.Write(lines.hash.Sum(nil))
	r := seeds.Report{Sum: sum.Sum64(), Failed: res.Verdict == harness.Invalid || err != nil}
	if err != nil {
		r.Error = err.Error()
	}

	r.Data, err = json.Marshal(result.Summarize(res, lines.n))
	if err != nil {
		r.Error = errors.Join(errors.New(r.Error), err).Error()
	}
	return r
}

// A hashingLineCounter counts and hashes the lines of a history.
type hashingLineCounter struct {
	n    int
	hash hash.Hash
}

func (l *hashingLineCounter) Write(p []byte) (int, error) {
	l.n += bytes.Count(p, []byte("\n"))
	return l.hash.Write(p)
}

const (
	// shrinkTries limits the number of shrinking attempts. A time limit would make the result
	// depend on the speed of the machine.
	shrinkTries = 150
	// Shrinking counts as hung after shrinkTimeoutFactor times --limit.
	shrinkTimeoutFactor = 20
)

// shrinkSeed finds the smallest run of a failing seed.
func (s Search) shrinkSeed(ctx context.Context, j seeds.Job) (r seeds.Report) {
	small, err := s.findSmallestRun(ctx, j.Seed)
	if err == nil {
		r.Data, err = json.Marshal(result.SummarizeShrunkRun(small.Outcome))
	}
	if err != nil {
		r.Failed, r.Error = true, err.Error()
	}
	return r
}

func (s Search) findSmallestRun(ctx context.Context, seed uint64) (small replay.ShrinkResult, err error) {
	j := s.JobForSeed(seed)
	if j.Results, err = os.MkdirTemp(s.ShrinkDir, "seed-"); err != nil {
		return small, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(j.Results)) }()

	res, err := launch.Run(ctx, j)
	if err != nil {
		return small, err
	}

	ctx, enough := context.WithCancel(ctx)
	defer enough()
	return replay.Shrink(ctx, replay.ShrinkOptions{
		Path:    res.Dir,
		Results: j.Results,
		Budget:  shrinkTimeoutFactor * s.SeedTimeLimit,
		OnTry: func(p shrink.Progress) {
			if p.Tries >= shrinkTries {
				enough()
			}
		},
	})
}
