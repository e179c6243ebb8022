package bench

import (
	"fmt"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
)

// Fields of etcd's messages that a benchmark needs (api/etcdserverpb/rpc.proto,
// api/mvccpb/kv.proto). They are few, and etcd's own client would add many dependencies.
const (
	putKeyField   protowire.Number = 1
	putValueField protowire.Number = 2
	rangeKeyField protowire.Number = 1
	rangeKVsField protowire.Number = 2
	kvValueField  protowire.Number = 5
)

// encodeEtcdPut encodes a PutRequest.
func encodeEtcdPut(key string, value []byte) []byte {
	b := make([]byte, 0, len(key)+len(value)+12)
	b = protowire.AppendString(protowire.AppendTag(b, putKeyField, protowire.BytesType), key)
	return protowire.AppendBytes(protowire.AppendTag(b, putValueField, protowire.BytesType), value)
}

// encodeEtcdRange encodes a RangeRequest for one key. It is linearizable, which is the default.
func encodeEtcdRange(key string) []byte {
	return protowire.AppendString(protowire.AppendTag(nil, rangeKeyField, protowire.BytesType), key)
}

// decodeEtcdValues decodes the values of a RangeResponse. They share memory with reply.
func decodeEtcdValues(reply []byte) (values [][]byte, err error) {
	err = eachBytesField(reply, rangeKVsField, func(kv []byte) error {
		var value []byte // an empty one is not sent
		if err := eachBytesField(kv, kvValueField, func(v []byte) error {
			value = v
			return nil
		}); err != nil {
			return err
		}
		values = append(values, value)
		return nil
	})
	return values, err
}

// eachBytesField calls visit for each field that has this number and contains bytes.
func eachBytesField(message []byte, number protowire.Number, visit func([]byte) error) error {
	for len(message) > 0 {
		num, typ, n := protowire.ConsumeTag(message)
		if n < 0 {
			return fmt.Errorf("reply of etcd: %w", protowire.ParseError(n))
		}
		message = message[n:]
		size := protowire.ConsumeFieldValue(num, typ, message)
		if size < 0 {
			return fmt.Errorf("reply of etcd: %w", protowire.ParseError(size))
		}
		if num == number && typ == protowire.BytesType {
			field, _ := protowire.ConsumeBytes(message)
			if err := visit(field); err != nil {
				return err
			}
		}
		message = message[size:]
	}
	return nil
}

// rawCodec is a gRPC codec for messages that are already encoded: it sends []byte and receives
// into *[]byte.
type rawCodec struct{}

func (rawCodec) Marshal(v any) (mem.BufferSlice, error) {
	b, ok := v.([]byte)
	if !ok {
		return nil, fmt.Errorf("encode %T: not bytes", v)
	}
	return mem.BufferSlice{mem.SliceBuffer(b)}, nil
}

func (rawCodec) Unmarshal(data mem.BufferSlice, v any) error {
	b, ok := v.(*[]byte)
	if !ok {
		return fmt.Errorf("decode into %T: not bytes", v)
	}
	*b = data.Materialize() // a copy: the buffers are not ours to keep
	return nil
}

// Name returns the name that the server expects for this encoding.
func (rawCodec) Name() string { return "proto" }
