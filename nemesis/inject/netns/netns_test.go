package netns

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/mdlayher/netlink"
	"pgregory.net/rapid"
)

// encodeRule writes a rule as the kernel does, with a match before the comment.
func encodeRule(comment string, inUserData bool, packets uint64) []byte {
	const attrCounterBytes, commentBytes = 1, 256
	rule := netlink.NewAttributeEncoder()
	rule.ByteOrder = binary.BigEndian
	rule.String(attrRuleTable, "mangle")

	rule.Nested(attrRuleExpressions, func(list *netlink.AttributeEncoder) error {
		add := func(kind string, encodeData func(*netlink.AttributeEncoder)) {
			list.Nested(1, func(expression *netlink.AttributeEncoder) error {
				expression.String(attrExpressionName, kind)
				expression.Nested(attrExpressionData, func(data *netlink.AttributeEncoder) error {
					encodeData(data)
					return nil
				})
				return nil
			})
		}
		addMatch := func(name, info string) {
			add("match", func(data *netlink.AttributeEncoder) {
				data.String(attrMatchName, name)
				data.Bytes(attrMatchInfo, append([]byte(info), make([]byte, commentBytes-len(info))...))
			})
		}

		if addMatch("udp", "ports"); !inUserData {
			addMatch("comment", comment)
		}
		add("counter", func(data *netlink.AttributeEncoder) {
			data.Uint64(attrCounterBytes, packets+1)
			data.Uint64(attrCounterPackets, packets)
		})
		return nil
	})

	if inUserData {
		rule.Bytes(attrRuleUserData, fmt.Appendf([]byte{0, byte(len(comment) + 1)}, "%s\x00", comment))
	}
	attributes, _ := rule.Encode() // nothing here is too long
	return append(make([]byte, headerBytes), attributes...)
}

func TestDecodeRuleFindsCommentAndPackets(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := rapid.StringMatching(`[a-z0-9/@ ]{0,120}`).Draw(t, "comment")
		wantPackets := rapid.Uint64().Draw(t, "packets")
		comment, packets, err := decodeRule(encodeRule(want, rapid.Bool().Draw(t, "in user data"), wantPackets))
		if comment != want || packets != wantPackets || err != nil {
			t.Fatalf("got %q, %d, %v; want %q, %d", comment, packets, err, want, wantPackets)
		}
	})
}

func FuzzDecodeRule(f *testing.F) {
	f.Add(encodeRule("cartwheel/jump", false, 7))
	f.Add(encodeRule("cartwheel/jump", true, 7))
	f.Fuzz(func(t *testing.T, message []byte) {
		if comment, _, _ := decodeRule(message); !bytes.Contains(message, []byte(comment)) {
			t.Errorf("got the comment %q, want a part of the message", comment)
		}
	})
}

func socketLine(address string, port int, state string, inode int) string {
	return fmt.Sprintf("   0: %s:%04X 00000000:0000 %s 00000000:00000000 00:00000000 00000000     0        0 %d 1\n",
		address, port, state, inode)
}

func TestParseListenersTellsLoopbackAddressesAndConnections(t *testing.T) {
	const public = 3
	addresses := []string{
		"00000000", "7F00D50A", strings.Repeat("0", 32),
		"0B00007F", "00000000000000000000000001000000", "0000000000000000FFFF00000100007F",
	}

	rapid.Check(t, func(t *rapid.T) {
		table := "  sl  local_address\n"
		var want []Listener
		for inode := range rapid.IntRange(0, 5).Draw(t, "listeners") {
			i, port := rapid.IntRange(0, len(addresses)-1).Draw(t, "address"), rapid.IntRange(1, 65535).Draw(t, "port")
			table += socketLine(addresses[i], port, "0A", inode)
			want = append(want, Listener{port, i >= public, fmt.Sprint(inode)})
		}
		table += strings.Repeat(socketLine(addresses[0], 80, "01", 9), rapid.IntRange(0, 2).Draw(t, "connections"))

		if got, err := parseListeners(strings.NewReader(table)); err != nil || !slices.Equal(got, want) {
			t.Fatalf("got %v, %v, want %v", got, err, want)
		}
	})
}

func FuzzParseListeners(f *testing.F) {
	f.Add("  sl\n" + socketLine("00000000", 80, "0A", 1))
	f.Fuzz(func(t *testing.T, table string) {
		if got, _ := parseListeners(strings.NewReader(table)); len(got) > strings.Count(table, "0A") {
			t.Errorf("got %v, want only sockets that listen", got)
		}
	})
}

func TestListListenersFindsASocketOfThisProcess(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs /proc")
	}
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = socket.Close() }()

	port := socket.Addr().(*net.TCPAddr).Port
	got, err := listListeners()
	if !slices.ContainsFunc(got, func(l Listener) bool { return l.Port == port && l.Loopback }) {
		t.Errorf("got %v, %v, want the port %d on a loopback address", got, err, port)
	}
}
