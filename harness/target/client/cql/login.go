package cql

import (
	"context"
	"net"
	"regexp"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"cartwheel/harness/target/client/login"
)

// dial connects to the node, with TLS if the login says so.
func (o Options) dial(ctx context.Context) (net.Conn, error) {
	conn, err := o.Dial(ctx, "tcp", o.Address)
	if err != nil {
		return nil, err
	}
	return o.Login.Secure(ctx, conn, o.Address)
}

func (o Options) authenticator() gocql.Authenticator {
	if o.Login.User == "" {
		return nil
	}
	return gocql.PasswordAuthenticator{Username: o.Login.User, Password: o.Login.Password}
}

// authErrorPattern matches the errors of a refused login. The driver keeps only their text. Their
// code would not do either: a node also sends it if too few replicas of the roles are available.
var authErrorPattern = regexp.MustCompile(`authentication required|and/or password are incorrect|` +
	`is not permitted to log in|has no \w+ permission`)

// markAuthError marks the errors that refuse a login.
func markAuthError(err error) error {
	if err != nil && authErrorPattern.MatchString(err.Error()) {
		return login.MarkRefused(err)
	}
	return err
}
