package imported

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"os"
	"path/filepath"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/history"
	"cartwheel/harness/history/edn"
	"cartwheel/harness/runner"
	"cartwheel/internal/checker/batch"
	"cartwheel/internal/resource"
)

// defaultStreamThreshold is the file size from which a history is not loaded as a whole. That would
// take more than ten times its size in memory.
const defaultStreamThreshold int64 = 8 << 20

// indexStreamFactor raises that size for [Checker.checkStream], which finds no counterexamples.
const indexStreamFactor = 32

// errMustLoad means that a history has to be loaded as a whole.
var errMustLoad = errors.New("the history cannot be checked line by line")

// checkWithoutLoading checks a long file without loading it. It returns errMustLoad if the file is
// short, is not a regular file or is not JSON lines, or if the options or the model need the whole
// history.
func (c *Checker) checkWithoutLoading(ctx context.Context, name string) (harness.Result, error) {
	name, _ = findHistoryFile(name) // loading reports the errors
	info, err := os.Stat(name)
	if err != nil || !info.Mode().IsRegular() || info.Size() < c.streamThresholdBytes ||
		c.KeepHistory || c.Independent || c.Initial != "" || c.Order == OrderTime {
		return harness.Result{}, errMustLoad
	}

	file, err := os.Open(name)
	if err != nil {
		return harness.Result{}, err
	}
	defer func() { _ = file.Close() }() // the file was only read

	stream, indexErr := checker.NewStream(c.model.Checkers()...)
	needsAll := func(each harness.Checker) bool { return batch.NeedsWholeHistory(ctx, each) }
	switch {
	case !hasJSONLines(file):
	case indexErr == nil && info.Size() >= min(indexStreamFactor*c.streamThresholdBytes, resource.MemoryLimit()/16):
		return c.checkStream(ctx, stream, file)
	case indexErr != nil && !slices.ContainsFunc(c.model.Checkers(), needsAll):
		return c.checkBatches(ctx, file)
	}
	return harness.Result{}, errMustLoad
}

func hasJSONLines(file io.ReaderAt) bool {
	head := make([]byte, edn.HeadBytes)
	n, _ := file.ReadAt(head, 0) // a short head is enough
	head = bytes.TrimPrefix(head[:n], []byte(history.ByteOrderMark))
	endsLinesWithCR := bytes.Contains(head, []byte("\r")) && !bytes.Contains(head, []byte("\n"))
	return bytes.HasPrefix(head, []byte("{")) &&
		!edn.Is(head) && !edn.IsJSON(head) && history.OnLines(head) && !endsLinesWithCR
}

// checkBatches checks a file in batches of keys.
func (c *Checker) checkBatches(ctx context.Context, file *os.File) (harness.Result, error) {
	options := batch.Options{
		Dir: filepath.Dir(file.Name()), SpillBytes: 1, MemoryBytes: c.memoryLimits(edn.SingleKeys).knownSize,
	}
	in := c.newNormalizingReader(file, make(map[readID]int))
	h, err := batch.Read(ctx, in, options)
	if err == nil && in.hasRereads {
		h.Close()
		in = c.newNormalizingReader(file, in.lastReads)
		h, err = batch.Read(ctx, in, options)
	}
	if err != nil {
		return harness.Result{}, err
	}
	defer h.Close()

	if stepBack, _ := in.clock.StepBack(); stepBack > 0 && c.Order != OrderLines { // the lines may have to be sorted
		return harness.Result{}, errMustLoad
	}

	res := runner.CheckModelBatches(ctx, c.model.Name, c.model.Checkers(), c.model.Unique, h, c.Budget)
	in.annotateResult(c.Options, &res)
	res.Reasons = append(res.Reasons, c.misconfigurationHints(c.model, res, h.Excerpt(res.Findings...))...)
	return res, nil
}

// checkStream builds the index of a file line by line. Unlike batches, that also works if one key
// has millions of operations.
func (c *Checker) checkStream(ctx context.Context, s *checker.Stream, file *os.File) (harness.Result, error) {
	var in *normalizingReader
	res, err := runner.CheckStream(ctx, c.model.Name, s, func() iter.Seq2[harness.Op, error] {
		in = c.newNormalizingReader(file, make(map[readID]int))
		return func(yield func(harness.Op, error) bool) {
			for {
				op, err := in.Next()
				if errors.Is(err, io.EOF) || !yield(op, err) || err != nil {
					return
				}
			}
		}
	}, c.Budget)
	if err == nil {
		in.annotateResult(c.Options, &res)
	}
	return res, err
}
