package tarantool

import (
	"cmp"
	"context"
	"errors"
	"net"
	"regexp"

	"github.com/tarantool/go-tarantool/v3"

	"cartwheel/harness/target/client/login"
)

// dialer returns the driver's own sequence of greeting and authentication, on a connection that
// may use TLS. The driver has TLS only through cgo.
func (o Options) dialer() tarantool.Dialer {
	greeted := tarantool.GreetingDialer{Dialer: socketDialer(o)}
	return tarantool.AuthDialer{
		Dialer:   tarantool.ProtocolDialer{Dialer: greeted},
		Username: cmp.Or(o.Login.User, "guest"), Password: o.Login.Password,
	}
}

type socketDialer Options

func (d socketDialer) Dial(ctx context.Context, _ tarantool.DialOpts) (tarantool.Conn, error) {
	conn, err := d.Login.Dial(ctx, "tcp", d.Address)
	if err != nil {
		return nil, err
	}
	return rawConn{conn}, nil
}

// A rawConn is a connection before its greeting.
type rawConn struct{ net.Conn }

func (rawConn) Flush() error                         { return nil }
func (rawConn) Greeting() tarantool.Greeting         { return tarantool.Greeting{} }
func (rawConn) ProtocolInfo() tarantool.ProtocolInfo { return tarantool.ProtocolInfo{} }
func (c rawConn) Addr() net.Addr                     { return c.RemoteAddr() }

// authErrorPattern matches ER_ACCESS_DENIED, ER_NO_SUCH_USER and ER_PASSWORD_MISMATCH, which later
// became ER_CREDS_MISMATCH (src/box/errcode.h of Tarantool).
var authErrorPattern = regexp.MustCompile(`is denied for user|User '.*' is not found|Incorrect password|` +
	`supplied credentials are invalid`)

// markAuthError marks the errors that refuse a login.
func markAuthError(err error) error {
	if _, ok := errors.AsType[tarantool.ServerError](err); ok && authErrorPattern.MatchString(err.Error()) {
		return login.MarkRefused(err)
	}
	return err
}
