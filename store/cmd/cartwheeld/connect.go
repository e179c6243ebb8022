package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"

	"connectrpc.com/connect"
	"google.golang.org/grpc/status"

	"cartwheel/store"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// connectRPCRoute serves a method to clients of the protocols Connect and gRPC-Web.
func connectRPCRoute[Request, Reply any](name string, call unaryMethod[Request, Reply]) routeHandler {
	writes := name == storepb.KV_Put_FullMethodName || name == storepb.KV_Delete_FullMethodName
	handler := connect.NewUnaryHandlerSimple(name, func(ctx context.Context, request *Request) (*Reply, error) {
		reply, err := call(ctx, request)
		if err != nil {
			return nil, toConnectRPCError(err, writes)
		}
		return reply, nil
	}, connect.WithReadMaxBytes(messageBytesMax), connect.WithCodec(strictProtoJSON{"json"}),
		connect.WithCodec(strictProtoJSON{"json; charset=utf-8"}))

	return func(w http.ResponseWriter, r *http.Request, body []byte) error {
		r = r.Clone(r.Context())
		r.Body = io.NopCloser(bytes.NewReader(body))
		r.Header.Del("Content-Encoding") // body is decompressed
		handler.ServeHTTP(w, r)
		return nil
	}
}

// toConnectRPCError converts a gRPC status with its details, and adds the outcome of a write.
func toConnectRPCError(err error, write bool) error {
	st := status.Convert(err).Proto()
	converted := connect.NewError(connect.Code(st.GetCode()), errors.New(st.GetMessage()))
	for _, d := range st.GetDetails() {
		if detail, err := connect.NewErrorDetail(d); err == nil {
			converted.AddDetail(detail)
		}
	}

	if write {
		outcome := store.OutcomeUnknown
		if store.Definite(rpc.Decode(err)) {
			outcome = store.OutcomeNotWritten
		}
		converted.Meta().Set(rpc.TrailerOutcome, outcome.String())
	}
	return converted
}
