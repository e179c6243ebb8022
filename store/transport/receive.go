package transport

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"

	"cartwheel/store"
	"cartwheel/store/admission"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// LimitRequests returns a registrar whose unary methods refuse a request by its length, before they
// read it: if it exceeds the limit of its service, or if memory has no room for it. These limits
// replace grpc.MaxRecvMsgSize, which cannot tell a client's value from another node's whole record.
// Streams keep that limit. memory must not be nil.
func LimitRequests(r grpc.ServiceRegistrar, memory *admission.Memory) grpc.ServiceRegistrar {
	return limitingRegistrar{r, memory}
}

type limitingRegistrar struct {
	next   grpc.ServiceRegistrar
	memory *admission.Memory
}

func (l limitingRegistrar) RegisterService(desc *grpc.ServiceDesc, impl any) {
	most, reserve := rpc.RequestSizeBytesMax, l.memory.Admit
	if desc.ServiceName == storepb.Peer_ServiceDesc.ServiceName {
		most, reserve = rpc.MessageSizeBytesMax, l.memory.Reserve
	}

	limited := *desc
	limited.Methods = slices.Clone(desc.Methods)
	for i, m := range desc.Methods {
		limited.Methods[i].Handler = l.limitHandler(m.Handler, most, reserve)
	}
	l.next.RegisterService(&limited, impl)
}

// A messageReader is the part of gRPC's server stream that reads a message in two steps. gRPC has
// no option that shows the length in between. TestLimitRequests fails if these methods change.
type messageReader interface {
	ReadMessageHeader(header []byte) error
	Read(n int) (mem.BufferSlice, error)
}

// A reserveFunc is a method of admission.Memory that keeps room for work on some bytes.
type reserveFunc func(sizeBytes int) (release func(), err error)

func (l limitingRegistrar) limitHandler(
	handle grpc.MethodHandler, mostBytes int, reserve reserveFunc,
) grpc.MethodHandler {
	codec := encoding.GetCodecV2(proto.Name)
	return func(
		impl any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor,
	) (any, error) {
		stream, ok := grpc.ServerTransportStreamFromContext(ctx).(messageReader)
		if !ok {
			return handle(impl, ctx, decode, intercept)
		}

		var header [5]byte // whether the message is compressed, and its length
		if err := stream.ReadMessageHeader(header[:]); err != nil {
			return nil, rpc.Encode(fmt.Errorf("read the request: %w", err), "")
		}
		size := binary.BigEndian.Uint32(header[1:])
		switch {
		case header[0] != 0:
			return refuseUnread(ctx, intercept, fmt.Errorf("compressed request: %w", store.ErrInvalid))
		case size > uint32(mostBytes):
			return refuseUnread(ctx, intercept,
				fmt.Errorf("request of %d bytes, %d at most: %w", size, mostBytes, store.ErrTooLarge))
		}

		data, err := l.readMessage(stream, int(size), reserve)
		if err != nil {
			return refuseUnread(ctx, intercept, err)
		}
		release, err := reserve(int(size))
		if err != nil {
			data.Free()
			return refuseUnread(ctx, intercept, err)
		}

		return handle(impl, ctx, func(request any) error {
			defer release() // the heap shows the request from then on
			defer data.Free()
			if err := codec.Unmarshal(data, request); err != nil {
				return rpc.Encode(unreadableRequestError(err), "")
			}
			return nil
		}, intercept)
	}
}

func unreadableRequestError(cause error) error {
	if cause == nil {
		return nil
	}
	return fmt.Errorf("read the request: %w: %w", store.ErrInvalid, cause)
}

// readMessage reads a message whose header has been read. It keeps no room for bytes that have yet
// to arrive. After an error the caller must end the call.
func (l limitingRegistrar) readMessage(stream messageReader, size int, reserve reserveFunc) (mem.BufferSlice, error) {
	if size < admission.LargeBytes {
		data, err := stream.Read(size)
		return data, unreadableRequestError(err)
	}

	release, err := reserve(size) // spares the sender an upload that would be refused at its end
	if err != nil {
		return nil, err
	}
	release()

	upload := l.memory.BeginUpload()
	defer upload.End()

	// Only the end of the call interrupts a read, so another goroutine has to wait for the sender.
	// After an eviction it ends with the call, so nothing can wait for it here.
	var data mem.BufferSlice
	var reading sync.WaitGroup
	done := make(chan error, 1)
	reading.Go(func() {
		for rest := size; rest > 0; rest -= admission.LargeBytes {
			part, err := stream.Read(min(rest, admission.LargeBytes))
			if err != nil {
				done <- err
				return
			}
			data = append(data, part...)
			upload.Received(part.Len())
		}
		done <- nil
	})

	select {
	case err := <-done:
		return data, unreadableRequestError(err)
	case <-upload.Evicted():
		return nil, fmt.Errorf("dropped a request of %d bytes that arrived too slowly, to make room for others: %w",
			size, store.ErrOverloaded)
	}
}

// refuseUnread fails a call whose request was not decoded. The interceptors see the call, so that
// it is authorized and counted like any other.
func refuseUnread(ctx context.Context, intercept grpc.UnaryServerInterceptor, reason error) (any, error) {
	refuse := func(ctx context.Context, _ any) (any, error) {
		return withOutcomeTrailer(ctx)(nil, rpc.Encode(reason, incomingRequestID(ctx)))
	}
	if intercept == nil {
		return refuse(ctx, nil)
	}
	method, _ := grpc.Method(ctx)
	return intercept(ctx, nil, &grpc.UnaryServerInfo{FullMethod: method}, refuse)
}
