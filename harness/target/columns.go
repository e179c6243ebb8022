//go:build !nodrivers

package target

import (
	"context"
	"net"
	"net/http"

	"cartwheel/harness"
	"cartwheel/harness/target/client/alternator"
	"cartwheel/harness/target/client/cql"
	"cartwheel/harness/target/client/login"
	"cartwheel/harness/target/thirdparty"
)

// CQL returns the protocol of Cassandra and ScyllaDB. Clients connect with dial, or over TCP if it
// is nil.
func CQL(dial func(ctx context.Context, network, address string) (net.Conn, error)) thirdparty.Protocol {
	functions := append(harness.Functions(), harness.Owners, harness.Scan, harness.PutTTL, harness.PutIfAbsent)
	return newSecurableProtocol(harness.Abilities{Can: functions},
		func(h thirdparty.Hello, l login.Login) (harness.Client, error) {
			return cql.New(cql.Options{
				Address: h.Address, Workload: h.Workload, Dial: dial, Login: l,
				Level: h.Settings["level"], Rewrite: h.Settings["updates"] == "rewrite",
			})
		}, login.User, login.Password).withOptionalFunctions("local_reads", harness.GetLocal).
		withOptionalFunctions("fields", harness.GetFields, harness.PutFields).
		withReadModifyWriteSettings("updates=rewrite", "level=local_serial")
}

// Alternator returns DynamoDB's API, as ScyllaDB serves it. The transport may be nil.
func Alternator(transport http.RoundTripper) thirdparty.Protocol {
	return newSecurableProtocol(harness.Abilities{Can: harness.Functions()},
		func(h thirdparty.Hello, l login.Login) (harness.Client, error) {
			return alternator.New(alternator.Options{
				Address: h.Address, Workload: h.Workload, Transport: transport, Login: l,
				Eventual: h.Settings["reads"] == "eventual", Region: h.Settings["region"],
			}), nil
		}, login.User, login.Password, login.Token, "region").withReadModifyWriteSettings("isolation=unsafe_rmw")
}
