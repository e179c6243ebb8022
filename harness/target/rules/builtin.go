package rules

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/optional"
)

// A BuiltIn is a client that runs in this process. The rules then show whether the store and the
// settings suit that client. Rules about the conduct of a program are left out.
type BuiltIn struct {
	Abilities harness.Abilities
	// Described is set if the target file describes the requests, so that the user can correct them.
	Described bool
	Open      func(context.Context, bridge.Hello) (harness.Client, error)
	// Warnings has the conditions of the description that can never hold.
	Warnings []error
}

func (t *clientTester) isDescribed() bool {
	return t.claims.BuiltIn != nil && t.claims.BuiltIn.Described
}

// A client is a connection of a client program, or of a [BuiltIn].
type client interface {
	Do(context.Context, harness.Op) (harness.Reading, error)
	Close() error
}

// open starts a client.
func (t *clientTester) open(ctx context.Context, h bridge.Hello) (client, error) {
	if t.claims.BuiltIn == nil {
		return t.options.Open(ctx, h)
	}
	return &builtInClient{
		builtIn: t.claims.BuiltIn, hello: h, trace: t.transcript.add,
		connections: map[string]harness.Client{}, workloadOf: map[string]string{},
	}, nil
}

// isStoreIndependent reports whether a rule does not depend on the store.
func isStoreIndependent(r rule) bool {
	return len(r.requiredFunctions) == 0 || r.name == withheldResponseRule
}

// applicableRules returns the rules that are checked for the trial's kind of client.
func (t *clientTester) applicableRules(all []rule) []rule {
	if t.claims.BuiltIn == nil {
		return all
	}
	return slices.DeleteFunc(all, func(r rule) bool { return isStoreIndependent(r) || len(t.missingFunctions(r)) > 0 })
}

// A builtInClient has a connection for each workload, because the workload tells a built-in client
// the data type of all its keys.
type builtInClient struct {
	builtIn     *BuiltIn
	hello       bridge.Hello
	trace       func(request, answer string)
	connections map[string]harness.Client // by workload
	workloadOf  map[string]string         // by key, for sets and lists
}

func (c *builtInClient) Do(ctx context.Context, op harness.Op) (harness.Reading, error) {
	connection, err := c.connectionFor(ctx, op)
	if err != nil {
		return harness.Reading{}, harness.NotDone(err)
	}

	switch op.F {
	case harness.Get:
		return connection.Get(ctx, op.Key, harness.ReadOptions{})
	case harness.Put:
		return connection.Put(ctx, op.Key, op.Value, op.Context, harness.WriteOptions{})
	case harness.Delete:
		return connection.Delete(ctx, op.Key, op.Context, harness.WriteOptions{})
	}
	if doer, ok := connection.(harness.Doer); ok {
		return doer.Do(ctx, op)
	}
	return harness.Reading{}, harness.NotDone(fmt.Errorf("the client does not support %s", op.F))
}

func (c *builtInClient) connectionFor(ctx context.Context, op harness.Op) (harness.Client, error) {
	switch op.F {
	case harness.Add:
		c.workloadOf[op.Key] = "set"
	case harness.Append:
		c.workloadOf[op.Key] = "list-append"
	}

	hello := c.hello
	hello.Workload = cmp.Or(hello.Workload, c.workloadOf[op.Key], "register")
	if c.connections[hello.Workload] == nil {
		connection, err := c.builtIn.Open(ctx, hello)
		if err != nil {
			return nil, err
		}
		if traced, ok := connection.(optional.TracedClient); ok {
			traced.SetTrace(c.trace)
		}
		c.connections[hello.Workload] = connection
	}
	return c.connections[hello.Workload], nil
}

func (c *builtInClient) Close() (err error) {
	for _, connection := range c.connections {
		err = errors.Join(err, connection.Close())
	}
	return err
}
