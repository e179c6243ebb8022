package sim

import (
	"encoding/hex"
	"path"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"cartwheel/harness"
	"cartwheel/harness/history/trace"
	"cartwheel/harness/reference/sim/wire"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// tracedValueBytesMax is the longest value that a trace includes. Longer values are omitted; look
// them up in the history by write ID.
const tracedValueBytesMax = 200

// requestTraceLine decodes a request into a trace line. It ignores decoding errors, since traces
// are only for debugging.
func requestTraceLine(m wire.Message) trace.Line {
	l := trace.Line{Method: path.Base(m.Method)}
	read := func(p proto.Message) bool { return proto.Unmarshal(m.Body, p) == nil }
	switch l.Method {
	case "Get":
		var r storepb.GetRequest
		if read(&r) {
			l.Key = string(r.GetKey())
		}
	case "Put":
		var r storepb.PutRequest
		if read(&r) {
			fillPutLine(&l, &r)
		}
	case "Delete":
		var r storepb.DeleteRequest
		if read(&r) {
			fillDeleteLine(&l, &r)
		}
	case "Forward":
		var r storepb.ForwardRequest
		if !read(&r) {
			break
		}
		if d := r.GetDelete(); d != nil {
			fillDeleteLine(&l, d)
		} else {
			fillPutLine(&l, r.GetPut())
		}
	case "ReplicaGet":
		var r storepb.ReplicaGetRequest
		if read(&r) {
			l.Key = string(r.GetKey())
		}
	case "ReplicaMerge":
		var r storepb.ReplicaMergeRequest
		if read(&r) {
			l.Key, l.For, l.Versions = string(r.GetKey()),
				harness.MachineOf(harness.NodeID(r.GetHintFor())), siblingsFromState(r.GetState())
		}
	case "ReadReplica":
		var r storepb.ReadReplicaRequest
		if read(&r) {
			l.Key = string(r.GetKey())
		}
	}
	return l
}

func fillPutLine(l *trace.Line, r *storepb.PutRequest) {
	l.Key = string(r.GetKey())
	l.Versions = []harness.Sibling{tracedSibling(r.GetValue(), false, r.GetWriteId())}
}

func fillDeleteLine(l *trace.Line, r *storepb.DeleteRequest) {
	l.Key = string(r.GetKey())
	l.Versions = []harness.Sibling{tracedSibling(nil, true, r.GetWriteId())}
}

// replyTraceLine decodes the reply to a request into a trace line.
func replyTraceLine(m wire.Message, request trace.Line) trace.Line {
	l := trace.Line{Method: request.Method, What: request.What, Key: request.Key, For: request.For}
	if m.Status.Code() != codes.OK {
		l.Error = m.Status.Code().String() + ": " + m.Status.Message()
		return l
	}

	read := func(p proto.Message) bool { return proto.Unmarshal(m.Body, p) == nil }
	switch l.Method {
	case "Get":
		var r storepb.GetReply
		if read(&r) {
			l.Versions = siblingsFromProto(r.GetVersions())
		}
	case "Put", "Delete", "Forward":
		var r storepb.PutReply
		if read(&r) {
			l.Versions = siblingsFromProto(r.GetVersions())
		}
	case "ReplicaGet":
		var r storepb.ReplicaGetReply
		if read(&r) {
			l.Versions = siblingsFromState(r.GetState())
		}
	case "ReadReplica":
		var r storepb.ReadReplicaReply
		if read(&r) {
			l.Versions = siblingsFromProto(r.GetVersions())
		}
	}
	return l
}

func siblingsFromState(state []byte) []harness.Sibling {
	if len(state) == 0 {
		return nil
	}
	set, err := version.DecodeSet(state)
	if err != nil {
		return nil
	}
	var out []harness.Sibling
	for _, s := range set.Siblings() {
		out = append(out, tracedSibling(s.Value, s.Tombstone, s.WriteID[:]))
	}
	return out
}

func siblingsFromProto(versions []*storepb.Version) []harness.Sibling {
	var out []harness.Sibling
	for _, v := range versions {
		out = append(out, tracedSibling(v.GetValue(), v.GetTombstone(), v.GetWriteId()))
	}
	return out
}

func tracedSibling(value []byte, tombstone bool, id []byte) harness.Sibling {
	s := harness.Sibling{Tombstone: tombstone, Write: hex.EncodeToString(id)}
	if len(value) <= tracedValueBytesMax {
		s.Value = string(value)
	}
	return s
}
