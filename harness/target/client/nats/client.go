package nats

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/harness/target/client/login"
)

var _ optional.LeaderAwareClient = (*client)(nil)

// The stream and the subjectPrefix prefix that NATS derives from the bucket name "cartwheel".
// Each run prefixes its keys, so one bucket is enough.
const (
	streamName    = "KV_cartwheel"
	subjectPrefix = "$KV.cartwheel."
)

// Abilities returns what clients can do.
func Abilities() harness.Abilities {
	return harness.Abilities{Can: []string{harness.Get, harness.Put, harness.Delete, harness.CAS}}
}

// Options configure a client. Address is required.
type Options struct {
	Address string
	Direct  bool // reads may come from a follower
	Login   login.Login
}

// Open returns a client of a server. It connects with the first request.
func Open(o Options) harness.Client { return &client{o: o} }

type client struct {
	o    Options
	conn *nats.Conn // nil until the first request
}

// An entry is the value and revision of a key. The revision of a missing key is 0.
type entry struct {
	value    string
	revision uint64
}

// An apiResponse is JetStream's response to any request, with the field names of NATS.
type apiResponse struct {
	Error *struct {
		Code        jetstream.ErrorCode `json:"err_code"`
		Description string              `json:"description"`
	} `json:"error"`
	Message struct {
		Sequence uint64 `json:"seq"`
		Data     []byte `json:"data"`
	} `json:"message"`
	Cluster struct {
		Leader string `json:"leader"`
	} `json:"cluster"`
}

func (c *client) Get(ctx context.Context, key string, _ harness.ReadOptions) (harness.Reading, error) {
	read := c.leaderGet
	if c.o.Direct {
		read = c.directGet
	}
	e, err := read(ctx, key)
	if err != nil || e.revision == 0 {
		return harness.Reading{}, err
	}
	return harness.Reading{Siblings: []harness.Sibling{{Value: e.value}}}, nil
}

// leaderGet reads a key from the stream's leader.
func (c *client) leaderGet(ctx context.Context, key string) (entry, error) {
	a, err := c.callAPI(ctx, "$JS.API.STREAM.MSG.GET."+streamName, map[string]string{
		"last_by_subj": subjectPrefix + key,
	})
	if err != nil {
		return entry{}, err
	}
	if a.Error != nil && a.Error.Code == jetstream.JSErrCodeMessageNotFound {
		return entry{}, nil
	}
	return entry{string(a.Message.Data), a.Message.Sequence}, a.asError()
}

// directGet reads a key from any replica. The body of the response is the value, and its headers
// have the metadata.
func (c *client) directGet(ctx context.Context, key string) (entry, error) {
	m, err := c.request(ctx, nats.NewMsg("$JS.API.DIRECT.GET."+streamName+"."+subjectPrefix+key))
	if err != nil {
		return entry{}, err
	}
	switch status := m.Header.Get("Status"); status {
	case "":
	case "404":
		return entry{}, nil
	default:
		return entry{}, fmt.Errorf("status %s: %s", status, m.Header.Get("Description"))
	}
	revision, err := strconv.ParseUint(m.Header.Get(jetstream.SequenceHeader), 10, 64)
	return entry{string(m.Data), revision}, err
}

func (c *client) Put(
	ctx context.Context, key, value string, _ []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	m := nats.NewMsg(subjectPrefix + key)
	m.Data = []byte(value)
	return harness.Reading{}, c.publish(ctx, m)
}

// Delete purges the key's subject, which leaves no marker.
func (c *client) Delete(ctx context.Context, key string, _ []byte, _ harness.WriteOptions) (harness.Reading, error) {
	a, err := c.callAPI(ctx, "$JS.API.STREAM.PURGE."+streamName, map[string]string{"filter": subjectPrefix + key})
	return harness.Reading{}, errors.Join(err, a.asError())
}

// Do runs a compare-and-set. It reads the key, and publishes the new value on condition that the
// revision is unchanged.
func (c *client) Do(ctx context.Context, op harness.Op) (harness.Reading, error) {
	if op.F != harness.CAS {
		return harness.Reading{}, harness.NotDone(fmt.Errorf("unsupported function %q", op.F))
	}

	current, err := c.leaderGet(ctx, op.Key)
	if err != nil {
		return harness.Reading{}, harness.NotDone(err)
	}
	if current.revision == 0 || current.value != op.Element {
		return harness.Reading{}, harness.ErrOtherValue
	}

	m := nats.NewMsg(subjectPrefix + op.Key)
	m.Data = []byte(op.Value)
	m.Header.Set(jetstream.ExpectedLastSubjSeqHeader, strconv.FormatUint(current.revision, 10))
	return harness.Reading{}, c.publish(ctx, m)
}

func (c *client) publish(ctx context.Context, m *nats.Msg) error {
	a, err := c.requestAndDecode(ctx, m)
	if err != nil {
		return err
	}

	switch {
	case a.Error == nil:
	case a.Error.Code == jetstream.JSErrCodeStreamWrongLastSequence:
		return harness.ErrOtherValue
	case a.Error.Code == jetstream.JSErrCodeStreamWrongLastSequenceConstant:
		// Another write of the key is not committed yet, so the value may still be the expected one
		// (server/jetstream_batching.go of NATS 2.15.3).
		return harness.NotDone(a.asError())
	}
	return a.asError()
}

func (a apiResponse) asError() error {
	if a.Error == nil {
		return nil
	}
	return fmt.Errorf("error %d: %s", a.Error.Code, a.Error.Description)
}

// callAPI sends a request of JetStream's API.
func (c *client) callAPI(ctx context.Context, to string, what any) (a apiResponse, err error) {
	m := nats.NewMsg(to)
	if m.Data, err = json.Marshal(what); err != nil {
		return a, harness.NotDone(err)
	}
	return c.requestAndDecode(ctx, m)
}

func (c *client) requestAndDecode(ctx context.Context, m *nats.Msg) (a apiResponse, err error) {
	m, err = c.request(ctx, m)
	if err != nil {
		return a, err
	}
	return a, json.Unmarshal(m.Data, &a)
}

// request sends a message and waits for the reply, over a new connection if the last one broke.
func (c *client) request(ctx context.Context, m *nats.Msg) (*nats.Msg, error) {
	if c.conn == nil || c.conn.IsClosed() {
		conn, err := c.o.connect(ctx)
		if err != nil {
			return nil, harness.NotDone(fmt.Errorf("connect: %w", err))
		}
		c.conn = conn
	}

	reply, err := c.conn.RequestMsgWithContext(ctx, m)
	if errors.Is(err, nats.ErrNoResponders) {
		// The server has delivered the message to nobody (processInboundClientMsg in server/client.go
		// of NATS).
		err = harness.NotDone(err)
	} else if err != nil && errors.Is(c.conn.LastError(), nats.ErrPermissionViolation) {
		// It is not definite: the server may have executed the request and withheld the reply.
		err = login.MarkRefused(c.conn.LastError())
		c.conn.Close()
	}
	return reply, err
}

func (c *client) Leads(ctx context.Context) (bool, error) {
	a, err := c.callAPI(ctx, "$JS.API.STREAM.INFO."+streamName, struct{}{})
	if err = errors.Join(err, a.asError()); err != nil {
		return false, err
	}
	return a.Cluster.Leader == c.conn.ConnectedServerName(), nil
}

func (c *client) Close() error {
	if c.conn != nil {
		c.conn.Close()
	}
	return nil
}
