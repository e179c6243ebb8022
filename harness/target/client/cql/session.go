package cql

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

// A session is a gocql session with a dialer that restricts it to one node.
type session struct {
	driver *gocql.Session

	mu    sync.Mutex               // guards the fields below; never held while waiting
	dial  func() (net.Conn, error) // nil once the session is open or abandoned
	conns []net.Conn
}

// connect opens a session. It returns soon after ctx ends.
func connect(ctx context.Context, o Options) (*session, error) {
	s := &session{dial: func() (net.Conn, error) { return o.dial(ctx) }}
	// The address is a placeholder that the dialer ignores. With a host name, the driver would do
	// a DNS lookup without a deadline.
	config := gocql.NewCluster("127.0.0.1")
	config.Dialer, config.Authenticator = s, o.authenticator()
	config.ProtoVersion = 4 // the newest that both stores speak
	config.NumConns = 1
	config.DefaultTimestamp = false
	config.WriteCoalesceWaitTime = 0
	config.DisableInitialHostLookup = true
	config.Events.DisableNodeStatusEvents = true
	config.Events.DisableTopologyEvents = true
	config.Events.DisableSchemaEvents = true
	config.Metadata.CacheMode = gocql.Disabled
	config.ReconnectInterval = 0
	config.ReconnectionPolicy = &gocql.ConstantReconnectionPolicy{MaxRetries: 1} // counts attempts

	// CreateSession takes no context, but fails when its connections are closed.
	stop := context.AfterFunc(ctx, s.closeConns)
	driver, err := config.CreateSession()
	if !stop() {
		err = errors.Join(ctx.Err(), err)
	}
	s.driver = driver
	if err != nil {
		s.close()
		return nil, fmt.Errorf("connect to %s: %w", o.Address, markAuthError(err))
	}
	s.refuseNewConns()
	return s, nil
}

var errSealed = errors.New("the session does not reconnect")

// DialContext connects to the session's node, whichever the driver asks for.
func (s *session) DialContext(context.Context, string, string) (net.Conn, error) {
	s.mu.Lock()
	dial := s.dial
	s.mu.Unlock()

	if dial == nil {
		return nil, errSealed
	}

	conn, err := dial()
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.dial == nil {
		return nil, errors.Join(errSealed, conn.Close())
	}
	s.conns = append(s.conns, conn)
	return conn, nil
}

// refuseNewConns refuses further connections, and returns the existing ones. When the driver
// reconnects it also discovers other nodes, so the client opens a new session instead.
func (s *session) refuseNewConns() []net.Conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dial = nil
	return s.conns
}

func (s *session) closeConns() {
	for _, conn := range s.refuseNewConns() {
		_ = conn.Close() // the driver may have closed it already
	}
}

// close closes the connections first. Otherwise the driver would wait for an unresponsive node to
// answer a heartbeat.
func (s *session) close() {
	s.closeConns()
	if s.driver != nil {
		s.driver.Close()
	}
}
