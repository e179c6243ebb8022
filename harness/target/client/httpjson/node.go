package httpjson

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"

	"cartwheel/harness"
	"cartwheel/harness/target/client/login"
)

const (
	responseBytesMax   = 64 << 20 // bytes of an answer; no workload has values of this size
	quotedBodyBytesMax = 300      // bytes of an answer that an error repeats
)

// A Node is a connection to one node. It is not safe for concurrent use.
type Node struct {
	address string
	http    *http.Client
}

// New returns a connection to host:port, which is opened by the first request. The transport may
// be nil.
func New(address string, transport http.RoundTripper) *Node {
	if transport == nil {
		transport = &http.Transport{MaxConnsPerHost: 1, DisableCompression: true}
	}
	return &Node{address, login.NoRedirectClient(transport)}
}

// Close closes the connection.
func (n *Node) Close() error {
	n.http.CloseIdleConnections()
	return nil
}

// A Request is an HTTP request. Method and Path are required.
type Request struct {
	Method string
	Path   string // with its query
	Header http.Header
	Body   any // is sent as JSON
}

// A StatusError is an answer whose status is not from 200 to 299.
type StatusError struct {
	Status int
	Body   []byte
}

// Error returns the status and the beginning of the answer.
func (e *StatusError) Error() string {
	return fmt.Sprintf("status %d: %.*s", e.Status, quotedBodyBytesMax, bytes.TrimSpace(e.Body))
}

// Call sends a request and decodes the node's answer into answer, unless that is nil.
func (n *Node) Call(ctx context.Context, r Request, answer any) (err error) {
	var body []byte
	if r.Body != nil {
		if body, err = json.Marshal(r.Body); err != nil {
			return harness.NotDone(err)
		}
	}

	connected := false
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected = true },
	})
	request, err := http.NewRequestWithContext(ctx, r.Method, "http://"+n.address+r.Path, bytes.NewReader(body))
	if err != nil {
		return harness.NotDone(err)
	}

	request.Header.Set("Content-Type", "application/json")
	maps.Copy(request.Header, r.Header)
	response, err := n.http.Do(request)
	if err != nil && !connected {
		return harness.NotDone(err)
	} else if err != nil {
		return err
	}

	body, err = io.ReadAll(io.LimitReader(response.Body, responseBytesMax))
	if err = errors.Join(err, response.Body.Close()); err != nil {
		return err
	}
	if response.StatusCode/100 != 2 {
		return &StatusError{response.StatusCode, body}
	}
	if answer == nil {
		return nil
	}

	if err := json.Unmarshal(body, answer); err != nil {
		return fmt.Errorf("read the answer: %w", err)
	}
	return nil
}
