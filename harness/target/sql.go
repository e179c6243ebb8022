//go:build !nodrivers

package target

import (
	"cartwheel/harness"
	"cartwheel/harness/target/client/login"
	"cartwheel/harness/target/client/sqlclient"
	"cartwheel/harness/target/thirdparty"
)

// sqlProtocol returns the protocol of an SQL database.
func sqlProtocol(d sqlclient.Dialect) thirdparty.Protocol {
	open := func(h thirdparty.Hello, l login.Login) (harness.Client, error) {
		return sqlclient.New(d, h.Address, h.Workload, h.Settings, l)
	}
	return newSecurableProtocol(sqlclient.Abilities(), open, login.User, login.Password)
}
