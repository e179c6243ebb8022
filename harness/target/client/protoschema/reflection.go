package protoschema

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	pb "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// ErrNoReflection means that a server does not describe its services.
var ErrNoReflection = errors.New("the server has no reflection")

// Reflect asks a server for its methods, without those of gRPC's own services.
func Reflect(ctx context.Context, conn *grpc.ClientConn) (Methods, error) {
	// Both versions have the same messages (grpc/grpc-proto, grpc/reflection).
	for _, version := range []string{"v1", "v1alpha"} {
		r := reflectionClient{
			conn:   conn,
			method: "/grpc.reflection." + version + ".ServerReflection/ServerReflectionInfo",
		}
		if all, err := r.listMethods(ctx); status.Code(err) != codes.Unimplemented {
			return all, err
		}
	}
	return nil, ErrNoReflection
}

// A reflectionClient sends each request in a stream of its own.
type reflectionClient struct {
	conn   *grpc.ClientConn
	method string
}

func (r reflectionClient) listMethods(ctx context.Context) (all Methods, err error) {
	var list pb.ServerReflectionResponse
	request := &pb.ServerReflectionRequest{MessageRequest: &pb.ServerReflectionRequest_ListServices{ListServices: "*"}}
	if err := r.conn.Invoke(ctx, r.method, request, &list); err != nil {
		return nil, err
	}

	for _, service := range list.GetListServicesResponse().GetService() {
		name := service.GetName()
		if strings.HasPrefix(name, "grpc.reflection.") || strings.HasPrefix(name, "grpc.health.") {
			continue
		}

		file, err := r.fetchFile(ctx, &pb.ServerReflectionRequest{
			MessageRequest: &pb.ServerReflectionRequest_FileContainingSymbol{FileContainingSymbol: name},
		})
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return nil, err
		}

		linked, err := link(file, func(name string) (*descriptorpb.FileDescriptorProto, error) {
			return r.fetchFile(ctx, &pb.ServerReflectionRequest{
				MessageRequest: &pb.ServerReflectionRequest_FileByFilename{FileByFilename: name},
			})
		})
		if errors.Is(err, proto.Error) { // protobuf.js 7 misnames the entries of maps
			return nil, fmt.Errorf("%w that can be used (service %s: %w)", ErrNoReflection, name, err)
		} else if err != nil {
			return nil, fmt.Errorf("service %s: %w", name, err)
		}
		all = all.withFile(linked)
	}
	return all, nil
}

// fetchFile returns the file that a request asks for, which precedes its imports in the response.
func (r reflectionClient) fetchFile(
	ctx context.Context, request *pb.ServerReflectionRequest,
) (*descriptorpb.FileDescriptorProto, error) {
	var response pb.ServerReflectionResponse
	if err := r.conn.Invoke(ctx, r.method, request, &response); err != nil && status.Code(err) != codes.NotFound {
		return nil, err
	}

	encoded := response.GetFileDescriptorResponse().GetFileDescriptorProto()
	if len(encoded) == 0 {
		return nil, fs.ErrNotExist
	}
	file := new(descriptorpb.FileDescriptorProto)
	return file, proto.Unmarshal(encoded[0], file)
}
