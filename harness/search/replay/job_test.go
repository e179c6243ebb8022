package replay

import (
	"context"

	"cartwheel/harness"
	"cartwheel/harness/launch"
	"cartwheel/harness/suite"
)

func runConfig(ctx context.Context, k suite.Config, h launch.Hooks) (harness.Result, error) {
	j, err := suite.JobOf(k)
	if err != nil {
		return harness.Result{}, err
	}
	j.Hooks = h
	return launch.Run(ctx, j)
}
