package apiclient

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"sync"
	"sync/atomic"

	"cartwheel/harness"
	"cartwheel/harness/bridge/doer"
	"cartwheel/harness/optional"
	"cartwheel/harness/target/client/login"
	"cartwheel/harness/target/client/protoschema"
	"cartwheel/internal/storeerror"
	"cartwheel/internal/yamlfile"
)

var _ optional.TracedClient = (*Client)(nil)

// Options are what a description needs from the rest of its target file.
type Options struct {
	Protocol string   // [GRPC], [HTTP] or [Redis]
	Dir      string   // paths of .proto files are relative to it
	Settings []string // the settings that requests may use as variables
	// AllowsLongPages says that a page of a listing may exceed its limit.
	AllowsLongPages bool
	// AllowsRepeats says that a listing may repeat a key, so a page may begin with $last.
	AllowsRepeats bool
	// OpenRedis returns a connection that connects with its first command. [Redis] requires it.
	OpenRedis func(address string, l login.Login) RedisConn
}

// An API is a valid description of a store's API.
type API struct {
	source      *yamlfile.Node
	options     Options
	description *description
	schema      atomic.Pointer[schema] // of gRPC; with reflection it is nil until a node has answered
	// listingAdvice is set if the description may not fit the healthy store's listings.
	listingAdvice atomic.Pointer[[]string]
	// unconfirmedPages are those of a trial whose listing has ended early.
	unconfirmedPages atomic.Pointer[[]observation]

	mu    sync.Mutex
	usual map[answerKind]usualAnswers
}

// Parse reads the field api of a target file, and the .proto files that it names. Errors have
// line numbers.
func Parse(n *yamlfile.Node, o Options) (*API, error) {
	d, err := parseDescription(n, o)
	if err != nil {
		return nil, err
	}
	api := &API{source: n, options: o, description: d, usual: map[answerKind]usualAnswers{}}
	if len(d.protoFiles) == 0 {
		return api, nil
	}

	for i, name := range d.protoFiles {
		if !filepath.IsAbs(name) {
			d.protoFiles[i] = filepath.Join(o.Dir, name)
		}
	}
	methods, err := protoschema.ReadFiles(d.protoFiles...)
	if err != nil {
		return nil, fmt.Errorf("line %d: api: %w", n.Values["proto"].Line, err)
	}
	return api, api.bindSchema(methods)
}

// Abilities returns what the API's clients can do.
func (api *API) Abilities() harness.Abilities { return api.description.abilities }

// Warnings returns an error for each condition that can never hold. With reflection they are known
// only once a node has answered.
func (api *API) Warnings() []error {
	if s := api.schema.Load(); s != nil {
		return s.warnings
	}
	return nil
}

func (api *API) usualAnswersOf(kind answerKind) usualAnswers {
	api.mu.Lock()
	defer api.mu.Unlock()
	return api.usual[kind]
}

// Open returns a client of the node at host:port. It connects with the first request.
func (api *API) Open(address string, l login.Login, settings map[string]string) *Client {
	c := &Client{api: api, settings: settings}
	c.Basic = c.Do
	switch api.options.Protocol {
	case GRPC:
		c.transport = &grpcTransport{api: api, address: address, login: l}
	case Redis:
		c.transport = redisTransport{api.options.OpenRedis(address, l), api.description.functions}
	default:
		c.transport = newHTTPTransport(api.description, address, l)
	}
	return c
}

// A transport sends requests in one of the protocols.
type transport interface {
	// send performs a function of the description once.
	send(ctx context.Context, name string, v variables) (exchange, error)
	Close() error
}

// A Client is a connection to one node.
type Client struct {
	doer.Basic
	transport
	api      *API
	settings map[string]string
	trace    func(request, answer string) // may be nil
}

// SetTrace makes the client report each request that gets an answer.
func (c *Client) SetTrace(trace func(request, answer string)) { c.trace = trace }

// Do performs any function of the description.
func (c *Client) Do(ctx context.Context, op harness.Op) (harness.Reading, error) {
	e, err := c.perform(ctx, op)
	if err != nil {
		return harness.Reading{}, err
	}

	c.api.confirmTrialPages(op, e)
	e.reading.Answer = c.api.describeAnswer(e)
	return e.reading, e.err
}

// notFoundPattern matches errors that probably mean a missing key, so that waiting is of no use.
var notFoundPattern = regexp.MustCompile(`(?i)not.?found|no such key|not exist|"(ok|success)":\s*false`)

// CheckMissingKey reads a key that was never written. If the description took the answer for a
// value, a correct store would seem to invent values.
func (c *Client) CheckMissingKey(ctx context.Context) error {
	e, err := c.perform(ctx, harness.Op{F: harness.Get, Key: "cartwheel-never-written"})
	if err != nil {
		return err
	}

	advice := fmt.Errorf("%w, describe it in api.get.not-found", storeerror.ErrMayBeMissingKey)
	r, err, request := e.reading, e.err, shorten(e.request, quotedBytesMax)
	switch {
	case e.answer.meaning == statusRedirect, e.answer.decodeErr != nil:
		return err
	case err != nil && e.answer.meaning == statusSuccess && e.outcome == outcomeUnreadable:
		return storeerror.MarkUnreadableSuccess(fmt.Errorf("%s: %w; %w", request, err, advice))
	case err != nil && notFoundPattern.MatchString(e.answer.body):
		return mismatchf("%s: %w; %w", request, err, advice)
	case err != nil:
		return fmt.Errorf("%s: %w; %w", request, err, advice)
	case len(r.Siblings) > 0 && !r.Siblings[0].Tombstone:
		return mismatchf("%s: a key that was never written seems to have a value: %v; %w", request, e.answer, advice)
	}
	return nil
}

func (c *Client) perform(ctx context.Context, op harness.Op) (*exchange, error) {
	if c.api.description.functions[op.F] == nil || op.F == harness.Scan && op.Page == nil {
		return nil, harness.NotDone(errors.New("the target file's api does not describe " + op.F))
	}

	e, err := c.send(ctx, op.F, c.variablesFor(op))
	if err != nil {
		return nil, err
	}

	e.answer.key, e.answer.value = op.KeyOrPrefix(), op.Value
	e.interpret(c.api.usualAnswersOf(answerKind{op.F, outcomeAcknowledged}))
	if e.function.listing != nil && e.outcome != outcomeUnreadable {
		e.interpretListing(op.Page)
	}
	if c.trace != nil {
		c.trace(shorten(e.request, quotedBytesMax), e.answer.String())
	}
	return &e, nil
}

func (c *Client) variablesFor(op harness.Op) variables {
	v := generatedVariables()
	for name, value := range c.settings {
		v[name] = typedLiteral(value)
	}
	v[keyVariable], v[valueVariable] = op.Key, op.Value

	switch op.F {
	case harness.PutTTL:
		v[ttlVariable], v[ttlMillisVariable] = op.TTL.Seconds(), op.TTL.Milliseconds()
	case harness.Scan:
		c.api.description.functions[op.F].listing.addPageVariables(v, *op.Page)
	}

	if context, valid := decodeJSON(op.Context); valid {
		v[contextVariable] = context
	} else if empty := c.api.description.emptyContext; empty != nil {
		v[contextVariable] = empty
	}
	return v
}
