package apiclient

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"sync/atomic"

	"google.golang.org/genproto/googleapis/rpc/code"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/stats"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/emptypb"

	"cartwheel/harness"
	"cartwheel/harness/target/client/login"
)

// undecodedPattern matches the errors that gRPC-Go's client makes up for a message that it cannot
// take, in rpc_util.go and stream.go. The server's trailers may have arrived by then.
var undecodedPattern = regexp.MustCompile(fmt.Sprintf(`^grpc: (failed to unmarshal the received message|`+
	`Decompressor is not installed|.* larger than max .*\b%d\b)|^cardinality violation`, answerBytesMax))

func receiveGRPCAnswer(
	stream grpc.ClientStream, output protoreflect.MessageDescriptor, hasTrailers *atomic.Bool,
) (*answer, error) {
	reply := dynamicpb.NewMessage(output)
	err := stream.RecvMsg(reply)
	result := status.Convert(err)

	switch {
	case undecodedPattern.MatchString(result.Message()):
		return &answer{status: "OK", meaning: statusSuccess, decodeErr: undecodedError(output, err)}, nil
	case err == nil, hasTrailers.Load():
	case isLoginRefusal(err): // by a proxy that does not speak gRPC
		return nil, harness.NotDone(login.MarkRefused(err))
	default: // the status is the client's own, such as UNAVAILABLE for a broken connection
		return nil, err
	}

	a := &answer{status: code.Code(result.Code()).String(), body: result.Message(), header: http.Header{}}
	header, _ := stream.Header() // RecvMsg has returned its error
	for name, values := range metadata.Join(header, stream.Trailer()) {
		a.header[http.CanonicalHeaderKey(name)] = values
	}

	switch result.Code() {
	case codes.NotFound:
		a.meaning = statusNotFound
	case codes.Unimplemented, codes.InvalidArgument:
		a.meaning = statusNotUnderstood
	case codes.Unauthenticated:
		a.meaning = statusLoginRefused
	case codes.PermissionDenied:
		a.meaning = statusForbidden
	case codes.OK:
		a.meaning = statusSuccess
		a.setTypedMessage(reply)
	}
	return a, nil
}

func undecodedError(output protoreflect.MessageDescriptor, err error) error {
	return fmt.Errorf("the answer cannot be read as a %s: %s", output.Name(), status.Convert(err).Message())
}

func (a *answer) setTypedMessage(reply *dynamicpb.Message) {
	types := anyResolver{file: reply.Descriptor().ParentFile()}
	text, err := protojson.MarshalOptions{UseProtoNames: true, EmitUnpopulated: true, Resolver: types}.Marshal(reply)
	if err != nil {
		a.decodeErr = undecodedError(reply.Descriptor(), err)
		return
	}

	var compact bytes.Buffer
	_ = json.Compact(&compact, text) // protojson adds spaces at random
	a.typed, a.body = reply, compact.String()
	a.message, a.hasMessage = decodeJSON(text)
}

// An anyResolver finds the type of a google.protobuf.Any. An unknown type counts as one without
// fields, so that the rest of the answer can be read.
type anyResolver struct {
	*protoregistry.Types // nil: it has no extensions
	file                 protoreflect.FileDescriptor
}

func (r anyResolver) FindMessageByURL(url string) (protoreflect.MessageType, error) {
	var files protoregistry.Files
	_ = files.RegisterFile(r.file) // the files have been linked, so their names do not conflict
	for i := range r.file.Imports().Len() {
		_ = files.RegisterFile(r.file.Imports().Get(i))
	}

	for _, types := range []protoregistry.MessageTypeResolver{dynamicpb.NewTypes(&files), protoregistry.GlobalTypes} {
		if t, err := types.FindMessageByURL(url); err == nil {
			return t, nil
		}
	}
	return new(emptypb.Empty).ProtoReflect().Type(), nil
}

// A trailerWatcher notes that a call's trailers have arrived. Only then is its status the server's:
// see doc/statuscodes.md in grpc/grpc.
type trailerWatcher struct{}

// watchTrailers returns the context for a call, and the flag that a trailerWatcher sets for it.
func watchTrailers(ctx context.Context) (context.Context, *atomic.Bool) {
	arrived := new(atomic.Bool)
	return context.WithValue(ctx, trailerWatcher{}, arrived), arrived
}

func (w trailerWatcher) HandleRPC(ctx context.Context, event stats.RPCStats) {
	arrived, isWatched := ctx.Value(w).(*atomic.Bool)
	if _, isTrailer := event.(*stats.InTrailer); isTrailer && isWatched {
		arrived.Store(true)
	}
}

func (trailerWatcher) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context { return ctx }

func (trailerWatcher) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (trailerWatcher) HandleConn(context.Context, stats.ConnStats)                       {}
