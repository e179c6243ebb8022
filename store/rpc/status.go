package rpc

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/protoadapt"

	"cartwheel/store"
	"cartwheel/store/storepb"
)

// errorDomain marks the error details of this package.
const errorDomain = "cartwheel"

// Keys in the metadata of the detail.
const (
	// "true": the write certainly had no effect; "false": it may take effect
	metaDefinite     = "definite"
	metaExtraReasons = "also"    // further reasons, separated by commas
	metaRequestID    = "request" // id of the request, which is also in the logs
)

// reasonNotSent is set by the client side if a request was never sent.
const reasonNotSent = "NOT_SENT"

// An errorMapping maps an error of package store to its reason and code.
type errorMapping struct {
	reason string
	err    error
	code   codes.Code
}

// errorMappings are in the order of precedence: the first one that matches an error gives it its
// code. Errors of sessions and quorums come first, because their details say how far the request
// got.
var errorMappings = []errorMapping{
	{"SESSION_NOT_SATISFIED", store.ErrSession, codes.Unavailable},
	{"NO_QUORUM", store.ErrNoQuorum, codes.Unavailable},
	{"INVALID", store.ErrInvalid, codes.InvalidArgument},
	{"TOO_LARGE", store.ErrTooLarge, codes.InvalidArgument},
	{"BAD_CONTEXT", store.ErrBadContext, codes.InvalidArgument},
	{"NOT_OWNER", store.ErrNotOwner, codes.FailedPrecondition},
	{"NOT_MEMBER", store.ErrNotMember, codes.FailedPrecondition},
	{"WRONG_RING", store.ErrWrongRing, codes.FailedPrecondition},
	{"SIBLINGS", store.ErrSiblings, codes.ResourceExhausted},
	{"DENIED", store.ErrDenied, codes.PermissionDenied},
	{"DRAINING", store.ErrDraining, codes.Unavailable},
	{"PROTOCOL", store.ErrProtocol, codes.FailedPrecondition},
	{"ELSEWHERE", store.ErrElsewhere, codes.FailedPrecondition},
	{"OVERLOADED", store.ErrOverloaded, codes.ResourceExhausted},
	{"READ_ONLY_DISK", store.ErrReadOnly, codes.FailedPrecondition},
	{"CLOSED", store.ErrClosed, codes.Unavailable},
	{"CORRUPT", store.ErrCorrupt, codes.Internal},
	{"DOWN", store.ErrDown, codes.Unavailable},
	{reasonNotSent, store.ErrDown, codes.Unavailable},
	{"DEADLINE", context.DeadlineExceeded, codes.DeadlineExceeded},
	{"CANCELED", context.Canceled, codes.Canceled},
}

// Encode converts the error of a handler to a status. Its detail says whether a write certainly
// had no effect, and has the id of the request.
func Encode(err error, request string) error {
	if err == nil {
		return nil
	}

	code, info := codes.Internal, &errdetails.ErrorInfo{
		Reason: "INTERNAL", Domain: errorDomain,
		Metadata: map[string]string{metaDefinite: strconv.FormatBool(store.Definite(err))},
	}

	var also []string
	for _, m := range errorMappings {
		switch {
		case m.reason == reasonNotSent || !errors.Is(err, m.err):
		case info.Reason == "INTERNAL":
			code, info.Reason = m.code, m.reason
		default:
			also = append(also, m.reason)
		}
	}

	if request != "" {
		info.Metadata[metaRequestID] = request
	}
	if len(also) > 0 {
		info.Metadata[metaExtraReasons] = strings.Join(also, ",")
	}

	details := []protoadapt.MessageV1{info}
	if missed, ok := errors.AsType[*store.QuorumError](err); ok {
		details = append(details, quorumErrorToProto(missed))
	}

	if session, ok := errors.AsType[*store.SessionError](err); ok {
		details = append(details, &storepb.SessionFailure{Meta: metaToProto(session.Meta)})
	}

	st, derr := status.New(code, strings.ToValidUTF8(err.Error(), "?")).WithDetails(details...)
	if derr != nil { // cannot happen: these messages can always be encoded
		return status.Error(codes.Internal, err.Error())
	}
	return st.Err()
}

// NotSent converts the error of a request that was never sent. If either side rejected the other's
// certificate, the error also matches store.ErrDenied, so that callers do not mistake it for a
// network fault.
func NotSent(err error) error {
	s := status.Convert(err)
	info := &errdetails.ErrorInfo{
		Reason: reasonNotSent, Domain: errorDomain,
		Metadata: map[string]string{metaDefinite: "true"},
	}

	text := s.Message()
	if isCertificateError(text) {
		info.Metadata[metaExtraReasons] = "DENIED"
		text = "certificate refused: " + text
	}

	st, derr := status.New(s.Code(), text).WithDetails(info)
	if derr != nil {
		return err
	}
	return st.Err()
}

// isCertificateError reports whether a TLS handshake failed because of a certificate. gRPC returns
// only the text of the error: from this side's check (x509), or from the alert that the other side
// sent.
func isCertificateError(text string) bool {
	return strings.Contains(text, "x509: ") || strings.Contains(text, "tls: ") && strings.Contains(text, "certificate")
}

// remoteError is an error from another node.
type remoteError struct {
	status *status.Status
	causes []error
}

// dialErrorPattern matches gRPC's text for a failed connection. The group is the reason.
var dialErrorPattern = regexp.MustCompile(`^connection error: desc = "transport: [^:]+: (.+)"$`)

func (e *remoteError) Error() string {
	return dialErrorPattern.ReplaceAllString(e.status.Message(), "$1")
}
func (e *remoteError) Unwrap() []error            { return e.causes }
func (e *remoteError) GRPCStatus() *status.Status { return e.status }

// Decode converts the error of a call. Test the result with errors.Is for the errors of package
// store and context, and with errors.As for *store.QuorumError and *store.SessionError.
// store.Definite tells whether a write certainly had no effect.
func Decode(err error) error {
	if err == nil {
		return nil
	}

	st, ok := status.FromError(err)
	if !ok {
		return err
	}

	e := &remoteError{status: st}
	for _, reason := range statusReasons(st) {
		i := slices.IndexFunc(errorMappings, func(m errorMapping) bool { return m.reason == reason })
		if i >= 0 && !hasOwnStatusDetail(errorMappings[i].err) {
			e.causes = append(e.causes, errorMappings[i].err)
		}
	}

	for _, d := range st.Details() {
		switch f := d.(type) {
		case *storepb.QuorumFailure:
			e.causes = append(e.causes, quorumErrorFromProto(f))
		case *storepb.SessionFailure:
			e.causes = append(e.causes, &store.SessionError{Meta: metaFromProto(f.GetMeta())})
		}
	}

	// A context that ends on the client side produces a status without details.
	switch st.Code() {
	case codes.DeadlineExceeded:
		e.causes = append(e.causes, context.DeadlineExceeded)
	case codes.Canceled:
		e.causes = append(e.causes, context.Canceled)
	}

	if store.Definite(e) && errorInfo(st).GetMetadata()[metaDefinite] != "true" {
		// Unless the server states that the failure is definite, the write may have taken effect.
		e.causes = slices.DeleteFunc(e.causes, store.Definite)
	}
	return e
}

// hasOwnStatusDetail reports whether an error has its own detail in a status.
func hasOwnStatusDetail(err error) bool { return err == store.ErrNoQuorum || err == store.ErrSession }

// errorInfo returns this package's detail of a status, or nil.
func errorInfo(st *status.Status) *errdetails.ErrorInfo {
	for _, d := range st.Details() {
		if info, ok := d.(*errdetails.ErrorInfo); ok && info.GetDomain() == errorDomain {
			return info
		}
	}
	return nil
}

// statusReasons returns all reasons in a status.
func statusReasons(st *status.Status) []string {
	info := errorInfo(st)
	if info == nil {
		return nil
	}
	out := []string{info.GetReason()}
	if also := info.GetMetadata()[metaExtraReasons]; also != "" {
		out = append(out, strings.Split(also, ",")...)
	}
	return out
}

// Request returns the id of the request in an error, which is also in the logs, or "".
func Request(err error) string {
	st, _ := status.FromError(err) // also finds a wrapped status
	return errorInfo(st).GetMetadata()[metaRequestID]
}

// Canceled reports whether the caller canceled the call.
func Canceled(err error) bool {
	st := status.Convert(err)
	info := errorInfo(st)
	return st.Code() == codes.Canceled && (info == nil || info.GetReason() == reasonNotSent)
}

// Unanswered reports whether a call failed because the node did not answer, rather than with an
// error from the node.
func Unanswered(err error) bool {
	if err == nil {
		return false
	}
	st := status.Convert(err)
	info := errorInfo(st)
	switch {
	case info.GetReason() == reasonNotSent:
		return true
	case info != nil:
		return false
	}
	return st.Code() == codes.Unavailable || st.Code() == codes.DeadlineExceeded
}
