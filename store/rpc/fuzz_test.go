package rpc

import (
	"testing"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	spb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"google.golang.org/protobuf/proto"

	"cartwheel/store"
	"cartwheel/store/storepb"
)

// FuzzMessages checks that every message is either converted or rejected, without a panic, and
// that a valid put survives a round trip.
func FuzzMessages(f *testing.F) {
	for _, m := range []proto.Message{
		&storepb.PutRequest{Key: []byte("k"), Value: []byte("v"), WriteId: make([]byte, 16)},
		&storepb.GetReply{Versions: []*storepb.Version{{Value: []byte("v")}}},
		&storepb.QuorumFailure{Need: 2, Sent: 3},
	} {
		b, err := proto.Marshal(m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var put storepb.PutRequest
		if proto.Unmarshal(b, &put) == nil {
			if w, err := PutOf(&put); err == nil {
				again, err := PutOf(PutRequest(w))
				if err != nil || again.Key != w.Key || again.WriteID != w.WriteID ||
					string(again.Value) != string(w.Value) {
					t.Errorf("%v became %v, %v; want the same", w, again, err)
				}
			}
		}

		var del storepb.DeleteRequest
		if proto.Unmarshal(b, &del) == nil {
			_, _ = DeleteOf(&del)
		}

		var get storepb.GetReply
		if proto.Unmarshal(b, &get) == nil {
			_, _ = ReadResult(&get)
		}

		var reply storepb.PutReply
		if proto.Unmarshal(b, &reply) == nil {
			_, _ = WriteResult(&reply, b)
		}

		var failure storepb.QuorumFailure
		if proto.Unmarshal(b, &failure) == nil {
			if e := quorumErrorFromProto(&failure); e.Unwrap() != store.ErrNoQuorum {
				t.Errorf("a failure became %v, want ErrNoQuorum", e)
			}
		}

		var read storepb.ReadOptions
		if proto.Unmarshal(b, &read) == nil {
			_ = ReadOptionsOf(&read)
		}

		var wish storepb.Wish
		if proto.Unmarshal(b, &wish) == nil {
			_ = WishesFromProto([]*storepb.Wish{&wish})
		}
		if _, err := SumOf(b); err == nil && len(b) == 0 {
			t.Error("nothing became a sum")
		}
	})
}

// FuzzStatus checks that a status decodes to a definite error only if it has an ErrorInfo in the
// store's domain that says so.
func FuzzStatus(f *testing.F) {
	for _, err := range []error{
		Encode(store.ErrOverloaded, "r1"),
		Encode(&store.QuorumError{Op: "put", Need: 2, Sent: 3}, ""), Encode(&store.SessionError{}, ""),
	} {
		b, merr := proto.Marshal(status.Convert(err).Proto())
		if merr != nil {
			f.Fatal(merr)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var raw spb.Status
		if proto.Unmarshal(b, &raw) != nil || raw.GetCode() == int32(codes.OK) {
			return
		}

		st := status.FromProto(&raw)
		err := Decode(st.Err())
		if err == nil {
			t.Fatalf("%v became no error", st)
		}

		markedDefinite := false
		for _, d := range st.Details() {
			if info, ok := d.(*errdetails.ErrorInfo); ok && info.GetDomain() == errorDomain {
				markedDefinite = info.GetMetadata()[metaDefinite] == "true"
				break
			}
		}

		if store.Definite(err) && !markedDefinite {
			t.Errorf("%v is definite although the server did not mark it so", st)
		}
		_, _ = Request(err), Unanswered(err)
	})
}
