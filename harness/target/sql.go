//go:build !nodrivers

package target

import (
	"context"

	"cartwheel/harness"
	"cartwheel/internal/target/sqlclient"
	"cartwheel/internal/target/thirdparty"
)

// sqlProtocol returns the protocol of an SQL database.
func sqlProtocol(d sqlclient.Dialect) Protocol {
	open := func(_ context.Context, h Hello) (harness.Client, error) {
		return sqlclient.New(d, h.Address, h.Workload, h.Settings)
	}
	return thirdparty.Driver(sqlclient.Abilities(), open, nil)
}
