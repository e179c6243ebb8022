package main

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"cartwheel/store"
	"cartwheel/store/rpc"
)

// An httpError is a client's mistake that the HTTP layer finds, before the node sees the request.
type httpError struct {
	status int
	text   string
}

func httpErrorf(status int, format string, args ...any) error {
	return &httpError{status, fmt.Sprintf(format, args...)}
}

func (e *httpError) Error() string { return e.text }
func (e *httpError) Unwrap() error { return store.ErrInvalid }

// methodNotAllowed returns the refusal of a request's method.
func methodNotAllowed(w http.ResponseWriter, methods string) error {
	w.Header().Set("Allow", methods)
	return httpErrorf(http.StatusMethodNotAllowed, "Method Not Allowed: want %s", methods)
}

// httpStatusByCode are the HTTP statuses of the codes that package rpc uses, as
// google/rpc/code.proto maps them. All others are 500.
var httpStatusByCode = map[codes.Code]int{
	codes.InvalidArgument:    http.StatusBadRequest,
	codes.FailedPrecondition: http.StatusBadRequest,
	codes.PermissionDenied:   http.StatusForbidden,
	codes.ResourceExhausted:  http.StatusTooManyRequests,
	codes.Canceled:           499,
	codes.Unavailable:        http.StatusServiceUnavailable,
	codes.DeadlineExceeded:   http.StatusGatewayTimeout,
}

// sendError answers with a refusal or a gRPC status, as JSON.
func sendError(w http.ResponseWriter, r *http.Request, err error) {
	code := cmp.Or(httpStatusByCode[status.Code(err)], http.StatusInternalServerError)

	// the other routes keep their released status codes
	ofKeys := strings.HasPrefix(r.URL.Path, keysPath)
	var refused *httpError
	switch cause := rpc.Decode(err); {
	case errors.As(err, &refused):
		code, err = refused.status, rpc.Encode(err, store.RequestOf(r.Context()))
	case !store.Definite(cause):
	case errors.Is(cause, store.ErrTooLarge):
		code = http.StatusRequestEntityTooLarge
	case ofKeys && errors.Is(cause, store.ErrSiblings):
		code = http.StatusConflict // a retry would fail too
	case ofKeys && status.Code(err) == codes.FailedPrecondition:
		code = http.StatusServiceUnavailable // another node may succeed
	}

	if err := sendJSON(w, code, status.Convert(err).Proto()); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

func sendJSON(w http.ResponseWriter, code int, m proto.Message) error {
	text, err := strictProtoJSON{}.Marshal(m)
	if err == nil {
		sendResponse(w, code, "application/json", text)
	}
	return err
}

func sendResponse(w http.ResponseWriter, code int, contentType string, body []byte) {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(code)
	_, _ = w.Write(body) // fails only if the client is gone
}
