package shaper

import (
	"encoding/binary"
	"errors"
	"fmt"
	"syscall"

	"github.com/mdlayher/netlink"
)

// Netlink constants of the kernel's packet queue, from linux/netfilter/nfnetlink_queue.h.
const (
	netlinkQueueSubsystem = 3 << 8 // NFNL_SUBSYS_QUEUE
	msgPacket             = netlinkQueueSubsystem
	msgVerdict            = netlinkQueueSubsystem | 1
	msgConfig             = netlinkQueueSubsystem | 2

	attrConfigCmd    = 1
	attrConfigParams = 2
	attrConfigMaxLen = 3
	attrPacketHeader = 1
	attrVerdict      = 2
	attrPayload      = 10

	cmdBind    = 1
	copyPacket = 2

	verdictDrop   = 0
	verdictAccept = 1

	queuedPacketsMax = 8192    // the kernel drops packets beyond this queue length
	bufferSize       = 8 << 20 // socket receive buffer; this size needs CAP_NET_ADMIN
)

// A netfilterQueue receives packets and sends verdicts. Verdicts may be sent in any order and from
// any goroutine. Only one goroutine may call receive.
type netfilterQueue struct {
	conn       *netlink.Conn
	rawSocket  int // raw socket for sending duplicates
	rawSocket6 int // the same for IPv6; -1 if the kernel has none
}

// openQueue binds the queue with that number. Until then, packets bypass it.
func openQueue(number uint16) (*netfilterQueue, error) {
	conn, err := netlink.Dial(syscall.NETLINK_NETFILTER, nil)
	if err != nil {
		return nil, fmt.Errorf("packet queue: %w", err)
	}
	q := &netfilterQueue{conn: conn, rawSocket: -1, rawSocket6: -1}
	if err := q.setUp(number); err != nil {
		return nil, errors.Join(fmt.Errorf("packet queue %d: %w", number, err), q.close())
	}
	return q, nil
}

func (q *netfilterQueue) setUp(number uint16) (err error) {
	if err := errors.Join(q.conn.SetReadBuffer(bufferSize), q.conn.SetOption(netlink.NoENOBUFS, true)); err != nil {
		return err
	}

	length := binary.BigEndian.AppendUint32(nil, queuedPacketsMax)
	params := append(binary.BigEndian.AppendUint32(nil, 0xffff), copyPacket)
	for _, a := range []netlink.Attribute{
		{Type: attrConfigCmd, Data: []byte{cmdBind, 0, 0, syscall.AF_INET}},
		{Type: attrConfigMaxLen, Data: length},
		{Type: attrConfigParams, Data: params}, // packets start arriving after this
	} {
		m, err := newNetlinkMessage(msgConfig, netlink.Request|netlink.Acknowledge, number, a)
		if err != nil {
			return err
		}
		if _, err := q.conn.Execute(m); err != nil {
			return err
		}
	}

	if q.rawSocket, err = syscall.Socket(syscall.AF_INET, syscall.SOCK_RAW|syscall.SOCK_CLOEXEC,
		syscall.IPPROTO_RAW); err != nil {
		return fmt.Errorf("raw socket: %w", err)
	}
	q.rawSocket6, _ = syscall.Socket(syscall.AF_INET6, syscall.SOCK_RAW|syscall.SOCK_CLOEXEC, syscall.IPPROTO_RAW)
	return nil
}

// newNetlinkMessage builds a netlink message for the queue with that number.
func newNetlinkMessage(
	kind netlink.HeaderType, flags netlink.HeaderFlags, number uint16, attrs ...netlink.Attribute,
) (netlink.Message, error) {
	body, err := netlink.MarshalAttributes(attrs)
	if err != nil {
		return netlink.Message{}, err
	}
	head := []byte{syscall.AF_UNSPEC, 0, byte(number >> 8), byte(number)}
	return netlink.Message{Header: netlink.Header{Type: kind, Flags: flags}, Data: append(head, body...)}, nil
}

// A queuedPacket waits in the kernel for its verdict.
type queuedPacket struct {
	id     uint32
	number uint16
	data   []byte // starts at the IP header
}

// receive waits for packets.
func (q *netfilterQueue) receive() ([]queuedPacket, error) {
	messages, err := q.conn.Receive()
	if err != nil {
		return nil, fmt.Errorf("packet queue: %w", err)
	}

	var packets []queuedPacket
	for _, m := range messages {
		if m.Header.Type != msgPacket || len(m.Data) < 4 {
			continue
		}

		attrs, err := netlink.UnmarshalAttributes(m.Data[4:])
		if err != nil {
			return packets, fmt.Errorf("packet queue: %w", err)
		}

		p := queuedPacket{number: binary.BigEndian.Uint16(m.Data[2:])}
		known := false
		for _, a := range attrs {
			switch {
			case a.Type == attrPacketHeader && len(a.Data) >= 4:
				p.id, known = binary.BigEndian.Uint32(a.Data), true
			case a.Type == attrPayload:
				p.data = a.Data
			}
		}

		if known {
			packets = append(packets, p)
		}
	}
	return packets, nil
}

// sendVerdict sends the verdict for a packet. If changed is not nil, it replaces the contents of an
// accepted packet.
func (q *netfilterQueue) sendVerdict(p queuedPacket, accept bool, changed []byte) error {
	verdict := uint32(verdictDrop)
	if accept {
		verdict = verdictAccept
	}

	attrs := []netlink.Attribute{{
		Type: attrVerdict,
		Data: binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, verdict), p.id),
	}}
	if accept && changed != nil {
		attrs = append(attrs, netlink.Attribute{Type: attrPayload, Data: changed})
	}

	m, err := newNetlinkMessage(msgVerdict, netlink.Request, p.number, attrs...)
	if err == nil {
		_, err = q.conn.Send(m)
	}
	if err != nil {
		return fmt.Errorf("verdict: %w", err)
	}
	return nil
}

// sendDuplicate sends a duplicate of a packet. Its destination is local, so it arrives on the
// loopback interface, where the rules do not queue it again.
func (q *netfilterQueue) sendDuplicate(packet []byte) error {
	_, to, ok := packetAddresses(packet)
	if !ok {
		return errors.New("copy: no receiver")
	}

	var err error
	if to.Is4() {
		err = syscall.Sendto(q.rawSocket, packet, 0, &syscall.SockaddrInet4{Addr: to.As4()})
	} else {
		err = syscall.Sendto(q.rawSocket6, packet, 0, &syscall.SockaddrInet6{Addr: to.As16()})
	}
	if err != nil {
		return fmt.Errorf("copy to %s: %w", to, err)
	}
	return nil
}

func (q *netfilterQueue) close() error {
	err := q.conn.Close()
	for _, socket := range []*int{&q.rawSocket, &q.rawSocket6} {
		if *socket >= 0 {
			err = errors.Join(err, syscall.Close(*socket))
			*socket = -1
		}
	}
	return err
}
