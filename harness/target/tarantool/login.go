package tarantool

import (
	"cmp"
	"context"
	"errors"
	"net"
	"regexp"

	"github.com/tarantool/go-tarantool/v3"

	"cartwheel/internal/target/login"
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
	return socket{conn}, nil
}

// A socket is a connection before its greeting.
type socket struct{ net.Conn }

func (socket) Flush() error                         { return nil }
func (socket) Greeting() tarantool.Greeting         { return tarantool.Greeting{} }
func (socket) ProtocolInfo() tarantool.ProtocolInfo { return tarantool.ProtocolInfo{} }
func (s socket) Addr() net.Addr                     { return s.RemoteAddr() }

// refusals matches ER_ACCESS_DENIED, ER_NO_SUCH_USER and ER_PASSWORD_MISMATCH, which later became
// ER_CREDS_MISMATCH (src/box/errcode.h of Tarantool).
var refusals = regexp.MustCompile(`is denied for user|User '.*' is not found|Incorrect password|` +
	`supplied credentials are invalid`)

// explained marks the errors that refuse a login.
func explained(err error) error {
	if errors.As(err, new(tarantool.ServerError)) && refusals.MatchString(err.Error()) {
		return login.Refused(err)
	}
	return err
}
