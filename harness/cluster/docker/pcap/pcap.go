package pcap

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
)

const (
	fileHeaderBytes = 24 // size of the file header
	// recordHeaderBytes is the size of a packet's header: seconds, micro- or nanoseconds, captured
	// length and original length.
	recordHeaderBytes = 16
)

// ErrFormat means that the input is not a pcap file.
var ErrFormat = errors.New("not a pcap file")

// detectByteOrder detects a file's byte order from its magic number.
func detectByteOrder(file []byte) (binary.ByteOrder, error) {
	if len(file) < fileHeaderBytes {
		return nil, fmt.Errorf("%w: %d bytes", ErrFormat, len(file))
	}
	for _, o := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if magic := o.Uint32(file); magic == 0xa1b2c3d4 || magic == 0xa1b23c4d {
			return o, nil
		}
	}
	return nil, fmt.Errorf("%w: it begins with %x", ErrFormat, file[:4])
}

// Packets splits a file into packet records, each including its header. It omits a truncated last
// record.
func Packets(file []byte) ([][]byte, error) {
	o, err := detectByteOrder(file)
	if err != nil {
		return nil, err
	}
	var packets [][]byte
	for rest := file[fileHeaderBytes:]; len(rest) >= recordHeaderBytes; {
		size := recordHeaderBytes + int64(o.Uint32(rest[8:]))
		if size > int64(len(rest)) {
			break
		}
		packets, rest = append(packets, rest[:size]), rest[size:]
	}
	return packets, nil
}

// Join concatenates capture files from one machine, in order of their first packets, and returns
// the number of packets. It skips parts that are shorter than a file header. If all are, it
// returns [ErrFormat].
func Join(w io.Writer, parts [][]byte) (packets int, err error) {
	type piece struct {
		begun [2]uint32
		body  []byte
	}

	var head []byte
	var pieces []piece
	for _, part := range parts {
		if len(part) < fileHeaderBytes {
			continue // tcpdump had only just created it
		}

		all, err := Packets(part)
		if err != nil {
			return 0, err
		}
		if head == nil {
			head = part[:fileHeaderBytes]
		} else if !bytes.Equal(head, part[:fileHeaderBytes]) {
			return 0, fmt.Errorf("%w: the files have different headers", ErrFormat)
		}
		if len(all) == 0 {
			continue
		}

		o, _ := detectByteOrder(part) // Packets has already validated the header
		size := 0
		for _, p := range all {
			size += len(p)
		}

		packets += len(all)
		pieces = append(pieces, piece{
			begun: [2]uint32{o.Uint32(all[0]), o.Uint32(all[0][4:])},
			body:  part[fileHeaderBytes : fileHeaderBytes+size],
		})
	}

	if head == nil {
		return 0, fmt.Errorf("%w: no file has a complete header", ErrFormat)
	}

	slices.SortStableFunc(pieces, func(a, b piece) int {
		return cmp.Or(cmp.Compare(a.begun[0], b.begun[0]), cmp.Compare(a.begun[1], b.begun[1]))
	})
	if _, err := w.Write(head); err != nil {
		return 0, fmt.Errorf("write packets: %w", err)
	}

	for _, p := range pieces {
		if _, err := w.Write(p.body); err != nil {
			return 0, fmt.Errorf("write packets: %w", err)
		}
	}
	return packets, nil
}
