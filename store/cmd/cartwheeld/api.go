package main

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"path"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/node"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// An httpAPI serves clients over HTTP. It has three kinds of routes:
//
//	/v1/keys/KEY                values as they are (keys.go)
//	/v1/get, /v1/put, ...       the messages of the gRPC methods as JSON (json.go)
//	/cartwheel.store.v1.KV/Get  the same methods for clients of Connect and gRPC-Web
type httpAPI struct {
	intercept    grpc.UnaryServerInterceptor
	replicaCount func(store.Key) int // N of a key

	routes            map[string]routeHandler // by path
	get               unaryMethod[storepb.GetRequest, storepb.GetReply]
	put               unaryMethod[storepb.PutRequest, storepb.PutReply]
	delete            unaryMethod[storepb.DeleteRequest, storepb.PutReply]
	inFlightBodyBytes atomic.Int64 // total size of the bodies of all running requests
}

// A routeHandler answers a request whose body has been read, or returns the error to answer with.
type routeHandler func(w http.ResponseWriter, r *http.Request, body []byte) error

// An unaryMethod is a unary method of a gRPC service.
type unaryMethod[Request, Reply any] func(context.Context, *Request) (*Reply, error)

// RegisterService adds the services for clients, and ignores all others.
func (a *httpAPI) RegisterService(_ *grpc.ServiceDesc, service any) {
	switch s := service.(type) {
	case storepb.KVServer:
		a.get = addMethodRoutes(a, storepb.KV_Get_FullMethodName, s.Get)
		a.put = addMethodRoutes(a, storepb.KV_Put_FullMethodName, s.Put)
		a.delete = addMethodRoutes(a, storepb.KV_Delete_FullMethodName, s.Delete)
		addMethodRoutes(a, storepb.KV_Ring_FullMethodName, s.Ring)
	case storepb.KeysServer:
		addMethodRoutes(a, storepb.Keys_List_FullMethodName, s.List)
	}
}

// addMethodRoutes adds the HTTP routes of a gRPC method. It returns the method wrapped in the
// interceptor.
func addMethodRoutes[Request, Reply any](
	a *httpAPI, name string, serve unaryMethod[Request, Reply],
) unaryMethod[Request, Reply] {
	call := func(ctx context.Context, request *Request) (*Reply, error) {
		reply, err := a.intercept(ctx, request, &grpc.UnaryServerInfo{FullMethod: name},
			func(ctx context.Context, _ any) (any, error) { return serve(ctx, request) })
		if err != nil {
			return nil, err
		}
		return reply.(*Reply), nil
	}
	a.routes["/v1/"+strings.ToLower(path.Base(name))] = jsonRoute(call)
	a.routes[name] = connectRPCRoute(name, call)
	return call
}

func (a *httpAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// Replies contain users' bytes. A browser must not run them, and a cache must not keep them.
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Content-Security-Policy", "default-src 'none'; sandbox")
	w.Header().Set("Cache-Control", "no-store")

	// No ServeMux: it would redirect the keys a//b and a/../b.
	serve, bodyMax := a.routes[r.URL.Path], int64(messageBytesMax)
	if strings.HasPrefix(r.URL.Path, keysPath) {
		serve, bodyMax = a.serveKey, store.ValueSizeBytesMax
	} else if serve == nil {
		serve = handleNotFound
	}

	body, release, err := readBody(r, bodyMax, &a.inFlightBodyBytes)
	if err != nil {
		release()
		sendErrorAndDrainBody(w, r, err)
		return
	}
	defer release()

	if id := r.Header.Get(rpc.HeaderRequest); store.IsRequestID(id) {
		r = r.WithContext(store.WithRequest(r.Context(), id))
	}
	if err = rejectConditionHeaders(r); err == nil {
		err = serve(w, r, body)
	}
	if err != nil {
		sendError(w, r, err)
	}
}

func handleNotFound(http.ResponseWriter, *http.Request, []byte) error {
	return httpErrorf(http.StatusNotFound,
		"Not Found: the paths are /v1/keys/KEY, /v1/get, /v1/put, /v1/delete, /v1/list and /v1/ring")
}

// startHTTPAPI serves clients at --http-listen until end is called. Without an address it serves
// nothing. open counts the connections of this port and the gRPC port together.
func startHTTPAPI(
	s settings,
	n *node.Node,
	secure securityOptions,
	intercept grpc.UnaryServerInterceptor,
	open *atomic.Int64,
	log *slog.Logger,
) (end func() error, err error) {
	if s.httpListen == "" {
		return func() error { return nil }, nil
	}

	a := &httpAPI{intercept: intercept, routes: map[string]routeHandler{}, replicaCount: func(key store.Key) int {
		return cmp.Or(s.buckets.Of(key).N, s.replicas)
	}}
	n.RegisterServing(a)

	listener, err := net.Listen("tcp", s.httpListen)
	if err != nil {
		return nil, fmt.Errorf("--http-listen: %w", err)
	}
	if s.httpPlaintext {
		secure.http = nil
	}
	log.Info("serving HTTP", "address", listener.Addr().String(), "tls", secure.http != nil)

	// Reserve a tenth of the connections for gRPC, so that HTTP clients cannot lock out other
	// nodes.
	most := s.connectionsMax - s.connectionsMax/10
	return startHTTPServer(limitListener(listener, open, most, log), secure.http, a, shutdownGracePeriod, log), nil
}
