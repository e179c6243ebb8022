package netns

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/mdlayher/netlink"
)

// Constants of the kernel's uapi/linux/netfilter/nf_tables.h and nf_tables_compat.h.
const (
	netlinkNetfilter = 12         // NETLINK_NETFILTER
	msgGetRule       = 10<<8 | 7  // NFNL_SUBSYS_NFTABLES, NFT_MSG_GETRULE
	msgGetGeneration = 10<<8 | 16 // NFT_MSG_GETGEN
	familyIPv4       = 2          // NFPROTO_IPV4
	headerBytes      = 4          // struct nfgenmsg

	attrRuleTable       = 1
	attrRuleExpressions = 4
	attrRuleUserData    = 7
	attrExpressionName  = 1
	attrExpressionData  = 2
	attrCounterPackets  = 2
	attrMatchName       = 1
	attrMatchInfo       = 3
)

// dumpAttemptsMax is how often the rules are listed while they are being replaced.
const dumpAttemptsMax = 20

// A counterReader reads the counters of rules through netlink. It keeps its socket, because closing
// one makes the kernel wait for pending work of nftables. The zero value is ready to use.
type counterReader struct{ conn *netlink.Conn }

func (r *counterReader) close() {
	if r.conn != nil {
		_ = r.conn.Close()
		r.conn = nil
	}
}

func (r *counterReader) read() (map[string]uint64, error) {
	rules, err := r.dumpRules()
	if err != nil {
		r.close() // it may hold a part of the dump
		return nil, fmt.Errorf("list the packet filter rules: %w", err)
	}

	counts := map[string]uint64{}
	for _, rule := range rules {
		comment, packets, err := decodeRule(rule.Data)
		if err != nil {
			return nil, fmt.Errorf("decode a packet filter rule: %w", err)
		}
		if comment != "" {
			counts[comment] += packets
		}
	}
	return counts, nil
}

// dumpRules lists the rules of one generation of the table. The kernel marks a dump during which they
// change, but perhaps only in its last message, which package netlink drops.
func (r *counterReader) dumpRules() (rules []netlink.Message, err error) {
	if r.conn == nil {
		if r.conn, err = netlink.Dial(netlinkNetfilter, nil); err != nil {
			return nil, err
		}
	}

	table, err := netlink.MarshalAttributes([]netlink.Attribute{{Type: attrRuleTable, Data: []byte("mangle\x00")}})
	if err != nil {
		return nil, err
	}

	for range dumpAttemptsMax {
		before, beforeErr := r.readGeneration()
		rules, dumpErr := r.execute(msgGetRule, netlink.Dump, table)
		after, afterErr := r.readGeneration()
		if err := cmp.Or(beforeErr, dumpErr, afterErr); err != nil || before == after {
			return rules, err
		}
	}
	return nil, errors.New("they keep changing")
}

// readGeneration returns the low bits of a number that grows with each change of the rules.
func (r *counterReader) readGeneration() (uint16, error) {
	replies, err := r.execute(msgGetGeneration, 0, nil)
	if len(replies) != 1 || len(replies[0].Data) < headerBytes {
		return 0, cmp.Or(err, errors.New("the kernel names no generation"))
	}
	return binary.BigEndian.Uint16(replies[0].Data[2:]), nil // res_id
}

func (r *counterReader) execute(
	kind netlink.HeaderType, flags netlink.HeaderFlags, attributes []byte,
) ([]netlink.Message, error) {
	return r.conn.Execute(netlink.Message{
		Header: netlink.Header{Type: kind, Flags: netlink.Request | flags},
		Data:   append([]byte{familyIPv4, 0, 0, 0}, attributes...),
	})
}

// decodeRule returns the comment and the packet count of a rule. A comment is a match of xtables,
// or with some versions of iptables the rule's user data.
func decodeRule(message []byte) (comment string, packets uint64, err error) {
	rule, err := netlink.NewAttributeDecoder(message[min(headerBytes, len(message)):])
	if err != nil {
		return "", 0, err
	}

	rule.ByteOrder = binary.BigEndian
	for rule.Next() {
		switch rule.Type() {
		case attrRuleUserData:
			if data := rule.Bytes(); len(data) > 2 && data[0] == 0 { // NFTNL_UDATA_RULE_COMMENT, a length, the text
				comment = cString(data[2:])
			}
		case attrRuleExpressions:
			rule.Nested(func(list *netlink.AttributeDecoder) error {
				for list.Next() {
					list.Nested(func(expression *netlink.AttributeDecoder) error {
						text, count := decodeExpression(expression)
						comment, packets = cmp.Or(text, comment), max(count, packets)
						return nil
					})
				}
				return nil
			})
		}
	}
	return comment, packets, rule.Err()
}

// decodeExpression returns the text of a comment match, or the packets of a counter. The kernel
// writes each name before the data that it describes.
func decodeExpression(expression *netlink.AttributeDecoder) (comment string, packets uint64) {
	var kind, match string
	for expression.Next() {
		switch {
		case expression.Type() == attrExpressionName:
			kind = expression.String()
		case expression.Type() == attrExpressionData && (kind == "counter" || kind == "match"):
			expression.Nested(func(data *netlink.AttributeDecoder) error {
				for data.Next() {
					switch {
					case kind == "counter" && data.Type() == attrCounterPackets:
						packets = data.Uint64()
					case kind == "match" && data.Type() == attrMatchName:
						match = data.String()
					case match == "comment" && data.Type() == attrMatchInfo:
						comment = cString(data.Bytes())
					}
				}
				return nil
			})
		}
	}
	return comment, packets
}

func cString(data []byte) string {
	text, _, _ := bytes.Cut(data, []byte{0})
	return string(text)
}
