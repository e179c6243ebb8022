package apiclient

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"

	"google.golang.org/genproto/googleapis/rpc/code"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"cartwheel/harness"
	"cartwheel/harness/target/client/login"
	"cartwheel/harness/target/client/protoschema"
)

func grpcStatuses() []string { return slices.Sorted(maps.Keys(code.Code_value)) }

type grpcTransport struct {
	api     *API
	address string
	login   login.Login
	conn    *grpc.ClientConn // nil until it is needed
}

func (t *grpcTransport) Close() (err error) {
	if t.conn != nil {
		err, t.conn = t.conn.Close(), nil
	}
	return err
}

func (t *grpcTransport) send(ctx context.Context, name string, v variables) (exchange, error) {
	ctx, cancel := context.WithCancel(metadata.NewOutgoingContext(ctx, t.metadataFor(name, v)))
	defer cancel()

	s, err := t.connect(ctx)
	if err != nil {
		return exchange{}, t.failUnsent(err)
	}

	f, method := s.functions[name], s.methods[name]
	request, text, err := f.buildMessage(method.Input(), v)
	if err != nil {
		return exchange{}, harness.NotDone(mismatchf("the body of %s: %w", name, err))
	}
	e := exchange{function: f, request: protoschema.Name(method) + " " + text}

	// Unlike Invoke, a stream tells whether an error came before the request was sent.
	ctx, hasTrailers := watchTrailers(ctx)
	stream, err := t.conn.NewStream(ctx, &grpc.StreamDesc{}, "/"+protoschema.Name(method))
	if err != nil {
		return e, t.failUnsent(err)
	}
	if err := stream.SendMsg(request); err != nil && !errors.Is(err, io.EOF) {
		return e, err
	}

	e.answer, err = receiveGRPCAnswer(stream, method.Output(), hasTrailers)
	if ctx.Err() != nil && (err != nil || e.answer.meaning != statusSuccess) {
		// After a partition, TCP would take long to retransmit on this connection.
		return e, errors.Join(ctx.Err(), t.Close())
	}
	return e, err
}

// failUnsent returns the error of a request that was not sent. It drops the connection, because
// gRPC would back off, and a node that has recovered would seem to be down.
func (t *grpcTransport) failUnsent(err error) error {
	if isLoginRefusal(err) {
		err = login.MarkRefused(err)
	}
	return harness.NotDone(errors.Join(err, t.Close()))
}

func isLoginRefusal(err error) bool {
	return status.Code(err) == codes.Unauthenticated || status.Code(err) == codes.PermissionDenied
}

func (t *grpcTransport) metadataFor(name string, v variables) metadata.MD {
	headers := t.api.description.functions[name].fillHeaders(v)
	switch {
	case headers["authorization"] != "":
	case t.login.Token != "":
		headers["authorization"] = "Bearer " + t.login.Token
	case t.login.User+t.login.Password != "":
		headers["authorization"] = "Basic " + encodeBase64(t.login.User+":"+t.login.Password)
	}
	return metadata.New(headers)
}

// connect prepares the connection, and returns the schema, for which it may have to ask the node.
func (t *grpcTransport) connect(ctx context.Context) (_ *schema, err error) {
	if t.conn == nil {
		security := insecure.NewCredentials()
		if config := t.login.Config(t.address); config != nil {
			security = credentials.NewTLS(config)
		}
		t.conn, err = grpc.NewClient("passthrough:///"+t.address, grpc.WithTransportCredentials(security),
			grpc.WithDisableRetry(), grpc.WithNoProxy(), grpc.WithStatsHandler(trailerWatcher{}),
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(answerBytesMax)))
	}
	if s := t.api.schema.Load(); s != nil || err != nil {
		return s, err
	}

	methods, err := protoschema.Reflect(ctx, t.conn)
	if errors.Is(err, protoschema.ErrNoReflection) {
		return nil, mismatchf("%w: name its .proto file in api.proto", err)
	} else if err != nil {
		return nil, err
	}

	if err := t.api.bindSchema(methods); err != nil {
		return nil, mismatchf("the target file does not fit the node's services: %w", err)
	}
	return t.api.schema.Load(), nil
}

// buildMessage returns a function's request, and the same as JSON.
func (f *function) buildMessage(
	input protoreflect.MessageDescriptor, v variables,
) (message *dynamicpb.Message, text string, err error) {
	message = dynamicpb.NewMessage(input)
	if f.body == nil {
		return message, "", nil
	}
	body, _ := f.body.fill(v)
	encoded := encodeJSON(body)
	return message, string(encoded), protojson.Unmarshal(encoded, message)
}
