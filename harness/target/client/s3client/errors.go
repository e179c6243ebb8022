package s3client

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"

	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"cartwheel/harness"
	"cartwheel/harness/target/client/login"
)

// These error codes mean that the store rejected a request without executing it. They are from the
// pages "Error" and "PutObject" of the Amazon S3 API Reference.
var (
	loginErrorCodes = []string{
		"AccessDenied", "AccountProblem", "AllAccessDisabled", "AuthorizationHeaderMalformed",
		"ExpiredToken", "InvalidAccessKeyId", "InvalidSecurity", "InvalidToken",
		"SignatureDoesNotMatch",
	}
	rejectionCodes = []string{
		"ConditionalRequestConflict", "EntityTooLarge", "InvalidArgument", "InvalidBucketName",
		"InvalidRequest", "InvalidURI", "KeyTooLongError", "MethodNotAllowed", "NotImplemented",
		"PermanentRedirect", "RequestTimeTooSkewed", "TemporaryRedirect",
	}
)

func hasCode(err error, codes ...string) bool {
	answer, ok := errors.AsType[smithy.APIError](err)
	return ok && slices.Contains(codes, answer.ErrorCode())
}

// classifyError converts an error of the SDK, and marks the error if it is definite. The result has
// no request ID, so that reports can count equal errors.
func classifyError(err error) error {
	response, ok := errors.AsType[*smithyhttp.ResponseError](err)
	if !ok {
		return err
	}

	answer, ok := errors.AsType[smithy.APIError](err)
	if !ok {
		return response.Err
	}

	reason := strings.TrimRight(answer.ErrorCode()+": "+answer.ErrorMessage(), ":. ")
	briefErr := fmt.Errorf("status %d: %s", response.HTTPStatusCode(), reason)
	if hasCode(err, "AuthorizationHeaderMalformed", "PermanentRedirect") {
		briefErr = fmt.Errorf("%w (if the store has its own region, pass --set region=NAME)", briefErr)
	}

	switch {
	case hasCode(err, loginErrorCodes...):
		return harness.NotDone(login.MarkRefused(briefErr))
	case hasCode(err, rejectionCodes...):
		return harness.NotDone(briefErr)
	}
	return briefErr
}

// A requestSender sends the SDK's requests. An error is definite if no connection was established.
type requestSender struct{ *http.Client }

func (c requestSender) Do(r *http.Request) (*http.Response, error) {
	connected := false
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected = true }}
	response, err := c.Client.Do(r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
	if err != nil && !connected {
		err = harness.NotDone(err)
	}
	return response, err
}
