package runner

import (
	"context"
	"iter"
	"time"

	"cartwheel/harness"
)

// Play is the earlier name of [Record].
//
// Deprecated: use Record.
func Play(ctx context.Context, o Options) (*Recording, error) {
	return Record(ctx, o)
}

// Judge is the earlier name of [Check].
//
// Deprecated: use Check.
func Judge(
	ctx context.Context, p harness.Plan, w harness.Workload, h []harness.Op, budget time.Duration,
) harness.Result {
	return Check(ctx, p, w, h, budget)
}

// JudgeModel is the earlier name of [CheckModel].
//
// Deprecated: use CheckModel.
func JudgeModel(
	ctx context.Context, name string, checkers []harness.Checker, unique bool, h []harness.Op, budget time.Duration,
) harness.Result {
	return CheckModel(ctx, name, checkers, unique, h, budget)
}

// JudgeDir is the earlier name of [CheckDir].
//
// Deprecated: use CheckDir.
func JudgeDir(
	ctx context.Context, path string, find func(harness.Plan) (harness.Workload, error), budget time.Duration,
) (harness.Result, []harness.Op, error) {
	return CheckDir(ctx, path, find, budget)
}

// JudgeStream is the earlier name of [CheckStream].
//
// Deprecated: use CheckStream.
func JudgeStream(
	ctx context.Context, name string, s Streamer, lines func() iter.Seq2[harness.Op, error], budget time.Duration,
) (harness.Result, error) {
	return CheckStream(ctx, name, s, lines, budget)
}
