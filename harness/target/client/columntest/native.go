package columntest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	"cartwheel/harness"
)

// Opcodes of frames.
const (
	opError     = 0x00
	opStartup   = 0x01
	opReady     = 0x02
	opOptions   = 0x05
	opSupported = 0x06
	opQuery     = 0x07
	opResult    = 0x08
	opPrepare   = 0x09
	opExecute   = 0x0A
)

const (
	protocolVersion = 4
	responseFlag    = 0x80 // in the version's byte
	headerSize      = 9
	bodyMax         = 1 << 20
)

// Dial opens a CQL connection. The first label of the host name selects the node.
func (s *Store) Dial(_ context.Context, _, address string) (net.Conn, error) {
	n, err := s.nodeAtAddress(address)
	if err != nil {
		return nil, err
	}
	near, far := net.Pipe()
	c := &connection{store: s, node: n, prepared: make(map[string]statement)}
	s.serving.Go(func() { c.serve(far) })
	return pipeWithTCPAddr{near}, nil
}

// A pipeWithTCPAddr is a pipe with a TCP address, which gocql requires.
type pipeWithTCPAddr struct{ net.Conn }

func (pipeWithTCPAddr) RemoteAddr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 9042}
}

// A connection holds the server-side state of one client connection.
type connection struct {
	store    *Store
	node     harness.NodeID
	started  bool
	prepared map[string]statement // by id
}

// serve answers frames until the connection is closed.
func (c *connection) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }() // closing a pipe cannot fail
	for {
		header := frameReader{rest: make([]byte, headerSize)}
		if _, err := io.ReadFull(conn, header.rest); err != nil {
			return
		}

		start, stream, op, size := header.take(2), header.readShort(), header.take(1)[0], header.readInt()
		if start[0] != protocolVersion || start[1] != 0 || size < 0 || size > bodyMax {
			return
		}

		request := frameReader{rest: make([]byte, size)}
		if _, err := io.ReadFull(conn, request.rest); err != nil {
			return
		}
		if c.store.isStarting(c.node) {
			return // the node has restarted since the client connected
		}
		if !c.store.o.Send(harness.Clients, c.node) {
			continue
		}

		op, answer, err := c.handleFrame(op, &request)
		if code, ok := errors.AsType[Code](err); ok {
			op, answer = opError, errorBody(code, err.Error())
		} else if err != nil {
			return
		}
		if !c.store.o.Send(c.node, harness.Clients) {
			continue
		}

		frame := append(frameBody{protocolVersion | responseFlag, 0}.appendShort(stream), op).appendBytes(answer)
		if _, err := conn.Write(frame); err != nil {
			return
		}
	}
}

func (c *connection) handleFrame(op byte, r *frameReader) (byte, frameBody, error) {
	if op == opOptions {
		return opSupported, frameBody{}.appendShort(1).appendString("CQL_VERSION").appendShort(1).appendString("3.4.7"),
			r.checkFullyRead()
	}
	if op == opStartup && !c.started {
		return opReady, nil, c.handleStartup(r)
	}

	do := map[byte]func(*frameReader) (frameBody, error){
		opQuery: c.handleQuery, opPrepare: c.handlePrepare, opExecute: c.handleExecute,
	}[op]
	if do == nil || !c.started {
		return 0, nil, fmt.Errorf("%w: opcode %#x is not expected", Protocol, op)
	}
	result, err := do(r)
	return opResult, result, err
}

func (c *connection) handleStartup(r *frameReader) error {
	options := make(map[string]string)
	for range r.readShort() {
		name := r.readString()
		options[name] = r.readString()
	}
	if options["CQL_VERSION"] == "" || options["COMPRESSION"] != "" {
		return fmt.Errorf("%w: options %v", Protocol, options)
	}
	c.started = true
	return r.checkFullyRead()
}

// handleQuery answers the queries that a driver sends when it connects. Like a node in a container,
// it advertises an address that clients cannot reach.
func (c *connection) handleQuery(r *frameReader) (frameBody, error) {
	text := r.readLongString()
	if _, err := readQueryParameters(r, nil); err != nil {
		return nil, err
	}

	switch text {
	case "SELECT * FROM system.local WHERE key='local'":
		return rowsResult(table{keyspace: "system", name: "local"}, []column{
			{"host_id", "uuid"}, {"rpc_address", "inet"}, {"release_version", "text"}, {"rack", "text"},
		}, false, row{
			"host_id": fmt.Sprintf("%16s", c.node), "rpc_address": string([]byte{192, 0, 2, 1}),
			"release_version": "5.0.0", "rack": "rack1",
		}), nil
	case "SELECT * FROM system_schema.keyspaces":
		return rowsResult(table{keyspace: "system_schema", name: "keyspaces"},
			[]column{{"keyspace_name", "text"}}, false, row{"keyspace_name": "system"}), nil
	}
	return nil, fmt.Errorf("%w: %s", Invalid, text)
}

func (c *connection) handlePrepare(r *frameReader) (frameBody, error) {
	st, err := c.store.parseStatement(r.readLongString())
	if err = errors.Join(r.checkFullyRead(), err); err != nil {
		return nil, err
	}
	id := fmt.Sprint("statement", len(c.prepared))
	c.prepared[id] = st
	b := frameBody{}.appendInt(resultPrepared).appendString(id).appendInt(globalTableSpecFlag).appendInt(len(st.bound))
	b = b.appendInt(1).appendShort(st.keyBindIndex).appendColumns(st.table, st.bound)
	if st.verb == "SELECT" {
		return b.appendMetadata(st.table, st.selected, false), nil
	}
	return b.appendMetadata(st.table, nil, true), nil
}

func (c *connection) handleExecute(r *frameReader) (frameBody, error) {
	st, ok := c.prepared[r.readString()]
	if !ok {
		return nil, fmt.Errorf("%w: no such statement was prepared", Protocol)
	}
	p, err := readQueryParameters(r, st.bound)
	if err != nil {
		return nil, err
	}
	return c.store.execute(c.node, st, p)
}

// queryParameters holds the parameters of a query (section 4.1.4 of the protocol specification).
type queryParameters struct {
	level        int
	values       []any
	omitMetadata bool // omit the metadata from the result
}

// Flags of a query. Timestamps of clients are refused, since they would hide the clocks of nodes.
const (
	withValues   = 0x01
	skipMetadata = 0x02
	withPageSize = 0x04
	withSerial   = 0x10
)

func readQueryParameters(r *frameReader, bound []column) (p queryParameters, err error) {
	p.level = r.readShort()
	flags, count := r.take(1)[0], 0
	if flags&^(withValues|skipMetadata|withPageSize|withSerial) != 0 {
		return p, fmt.Errorf("%w: flags %#x", Protocol, flags)
	}
	if flags&withValues != 0 {
		count = r.readShort()
	}
	if count != len(bound) {
		return p, fmt.Errorf("%w: %d values for %d markers", Invalid, count, len(bound))
	}

	for _, c := range bound {
		p.values = append(p.values, r.readValue(c.kind))
	}

	if flags&withPageSize != 0 {
		r.readInt() // one row fits every page
	}
	if flags&withSerial != 0 && !isSerialLevel(r.readShort()) {
		return p, fmt.Errorf("%w: the level of Paxos is not a serial one", Invalid)
	}
	p.omitMetadata = flags&skipMetadata != 0
	return p, r.checkFullyRead()
}
