package replay

import (
	"context"

	"cartwheel/harness"
	"cartwheel/harness/launch"
	"cartwheel/harness/suite"
)

func runConfig(ctx context.Context, k suite.Config, env launch.Env) (harness.Result, error) {
	j, err := suite.JobOf(k)
	if err != nil {
		return harness.Result{}, err
	}
	env.Results = j.Results
	j.Env = env
	return launch.Run(ctx, j)
}
