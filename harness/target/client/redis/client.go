package redis

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/gomodule/redigo/redis"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/harness/target/client/login"
	"cartwheel/internal/storeerror"
)

var _ optional.LeaderAwareClient = (*client)(nil)

// Options configure a client.
type Options struct {
	// Workload decides the type of all keys: "set", "counter" and "list-append" have their own, all
	// others use strings.
	Workload string
	Login    login.Login // without a user, the password is that of requirepass
	// IsRedis says that Redis itself answers, so that a refusal proves that a write has failed.
	IsRedis bool
}

// Open returns a client of the server at an address.
func Open(address string, o Options) harness.Client { return newClient(address, o) }

func newClient(address string, o Options) *client {
	return &client{Options: o, pool: &redis.Pool{
		MaxIdle:     1,
		DialContext: func(ctx context.Context) (redis.Conn, error) { return dial(ctx, address, o.Login) },
	}}
}

// dial connects and logs in. The driver's own AUTH would not end with ctx.
func dial(ctx context.Context, address string, l login.Login) (redis.Conn, error) {
	conn, err := redis.DialContext(ctx, "tcp", address, redis.DialContextFunc(l.Dial))
	if err != nil || l.User+l.Password == "" {
		return conn, err
	}
	credentials := []any{l.User, l.Password}
	if l.User == "" {
		credentials = credentials[1:]
	}
	if _, err := redis.DoContext(conn, ctx, "AUTH", credentials...); err != nil {
		_ = conn.Close() // it would repeat the error
		return nil, markAuthError(err)
	}
	return conn, nil
}

// authErrorPattern matches the errors about credentials and permissions, and that of protected
// mode.
var authErrorPattern = regexp.MustCompile(
	`^(NOAUTH|WRONGPASS|NOPERM|DENIED|ERR (AUTH|Client sent AUTH|invalid password))`)

// markAuthError marks the errors that refuse a login.
func markAuthError(err error) error {
	if e, ok := errors.AsType[redis.Error](err); ok && authErrorPattern.MatchString(string(e)) {
		return login.MarkRefused(err)
	}
	return err
}

type client struct {
	Options
	pool *redis.Pool // replaces a connection that has failed
}

// refusalPattern matches the errors with which a server declines to execute a command because of its
// role: processCommand in src/server.c, and clusterRedirectClient in src/cluster.c of Redis.
var refusalPattern = regexp.MustCompile(`^(READONLY You can't write against|MASTERDOWN Link with MASTER is down|` +
	`NOREPLICAS Not enough good|(MOVED|ASK) \d+ |CLUSTERDOWN (The cluster is down|Hash slot not served))`)

// call sends a command once. It marks errors that prove that the command was not executed.
func (c *client) call(ctx context.Context, command string, args ...any) (any, error) {
	conn, err := c.pool.GetContext(ctx)
	if err != nil {
		return nil, harness.NotDone(err)
	}
	defer func() { _ = conn.Close() }() // it would repeat the command's error
	reply, err := redis.DoContext(conn, ctx, command, args...)
	if e, ok := errors.AsType[redis.Error](err); ok && c.IsRedis &&
		(refusalPattern.MatchString(string(e)) || authErrorPattern.MatchString(string(e))) {
		return nil, harness.NotDone(markAuthError(err))
	}
	if err != nil && strings.HasPrefix(err.Error(), "redigo: unexpected response line") { // it has no type
		err = storeerror.MarkMismatch(err)
	}
	return reply, markAuthError(err)
}

// write sends a command that changes a key. Redis never answers these commands with nil, and a SET
// only with OK, so such other answers leave the outcome open.
func (c *client) write(ctx context.Context, command string, args ...any) error {
	reply, err := c.call(ctx, command, args...)
	if err != nil {
		return err
	}

	text, _ := redis.String(reply, nil) // empty for a number
	if reply == nil || command == "SET" && !strings.EqualFold(text, "OK") && reply != int64(1) {
		return fmt.Errorf("the answer to %s is no acknowledgement: %q", command, cmp.Or(text, fmt.Sprint(reply)))
	}
	return nil
}

func (c *client) Get(ctx context.Context, key string, _ harness.ReadOptions) (harness.Reading, error) {
	var value string
	var err error
	switch c.Workload {
	case "set":
		value, err = encodeItems(c.call(ctx, "SMEMBERS", key))
	case "list-append":
		value, err = encodeItems(c.call(ctx, "LRANGE", key, 0, -1))
	default:
		value, err = redis.String(c.call(ctx, "GET", key))
	}

	if errors.Is(err, redis.ErrNil) {
		return harness.Reading{}, nil
	}
	if err != nil {
		return harness.Reading{}, err
	}
	return harness.Reading{Siblings: []harness.Sibling{{Value: value}}}, nil
}

// encodeItems encodes a set or list in the form that histories use. Redis deletes empty
// collections, so an empty one becomes a missing key.
func encodeItems(reply any, err error) (string, error) {
	all, err := redis.Strings(reply, err)
	if err != nil || len(all) == 0 {
		return "", cmp.Or(err, redis.ErrNil)
	}
	text, err := json.Marshal(map[string][]string{"items": all})
	return string(text), err
}

func (c *client) Put(
	ctx context.Context, key, value string, _ []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	return harness.Reading{}, c.write(ctx, "SET", key, value)
}

func (c *client) Delete(ctx context.Context, key string, _ []byte, _ harness.WriteOptions) (harness.Reading, error) {
	return harness.Reading{}, c.write(ctx, "DEL", key)
}

// casScript is a compare-and-set. Redis runs a script as one command.
const casScript = `if redis.call("GET", KEYS[1]) ~= ARGV[1] then return 0 end
redis.call("SET", KEYS[1], ARGV[2])
return 1`

func (c *client) Do(ctx context.Context, op harness.Op) (harness.Reading, error) {
	var err error
	switch {
	case op.F == harness.CAS:
		var done int
		done, err = redis.Int(c.call(ctx, "EVAL", casScript, 1, op.Key, op.Element, op.Value))
		if err == nil && done == 0 {
			err = harness.ErrOtherValue
		}
	case op.F == harness.Add && c.Workload == "counter":
		err = c.write(ctx, "INCRBY", op.Key, op.Element)
	case op.F == harness.Add:
		err = c.write(ctx, "SADD", op.Key, op.Element)
	case op.F == harness.Append:
		err = c.write(ctx, "RPUSH", op.Key, op.Element)
	default:
		err = harness.NotDone(fmt.Errorf("unsupported function %q", op.F))
	}
	return harness.Reading{}, err
}

func (c *client) Close() error { return c.pool.Close() }

func (c *client) Leads(ctx context.Context) (bool, error) {
	reply, err := redis.Values(c.call(ctx, "ROLE"))
	if err != nil {
		return false, err
	}
	var role string
	_, err = redis.Scan(reply, &role)
	return role == "master", err
}
