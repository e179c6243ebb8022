package redis

import (
	"context"
	"errors"

	"github.com/gomodule/redigo/redis"

	"cartwheel/harness/target/client/login"
)

// A Conn sends any commands to a server. It connects again after an error.
type Conn struct{ client *client }

// OpenConn returns a connection to the server at an address. It connects with the first command.
func OpenConn(address string, l login.Login) Conn { return Conn{newClient(address, Options{Login: l})} }

// Send sends a command once. The reply is nil, a string, an int64, a list of these as []any, or an
// error that the server has sent, also within a list.
func (c Conn) Send(ctx context.Context, words []string) (reply any, err error) {
	reply, err = c.client.call(ctx, words[0], redis.Args{}.AddFlat(words[1:])...)
	if _, isSent := reply.(redis.Error); isSent {
		err = nil
	}
	return convertReply(reply), err
}

// Close closes the connection.
func (c Conn) Close() error { return c.client.Close() }

// convertReply replaces the bytes in a reply by strings. A list that contains an error becomes that
// error: a proxy answers MGET like that if it cannot reach a key.
func convertReply(reply any) any {
	switch r := reply.(type) {
	case []byte:
		return string(r)
	case redis.Error:
		return errors.New(string(r))
	case []any:
		for i := range r {
			r[i] = convertReply(r[i])
			if err, isError := r[i].(error); isError {
				return err
			}
		}
	}
	return reply
}
