package nats

import (
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats.go"

	"cartwheel/harness/target/client/login"
)

// connect opens a connection that does not reconnect, and logs in.
func (o Options) connect(ctx context.Context) (*nats.Conn, error) {
	limit := nats.DefaultTimeout
	if end, ok := ctx.Deadline(); ok {
		limit = max(time.Millisecond, time.Until(end))
	}

	options := []nats.Option{
		nats.NoReconnect(), nats.Timeout(limit),
		nats.UserInfo(o.Login.User, o.Login.Password), nats.Token(o.Login.Token),
		// The default prints errors, which are in the history.
		nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}),
	}

	if config := o.Login.Config(o.Address); config != nil {
		options = append(options, nats.Secure(config))
		if o.Login.TLSFirst {
			options = append(options, nats.TLSHandshakeFirst())
		}
	}

	if o.Login.CredsFile != "" {
		options = append(options, nats.UserCredentials(o.Login.CredsFile))
	}
	if o.Login.NKeyFile != "" {
		key, err := nats.NkeyOptionFromSeed(o.Login.NKeyFile)
		if err != nil {
			return nil, login.MarkRefused(err)
		}
		options = append(options, key)
	}

	conn, err := nats.Connect("nats://"+o.Address, options...)
	if errors.Is(err, nats.ErrAuthorization) || errors.Is(err, nats.ErrAuthExpired) ||
		errors.Is(err, nats.ErrAuthRevoked) || errors.Is(err, nats.ErrNkeysNotSupported) {
		err = login.MarkRefused(err)
	}
	return conn, err
}
