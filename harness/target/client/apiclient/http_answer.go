package apiclient

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
)

var errTooLong = fmt.Errorf("the answer is longer than %d bytes", answerBytesMax)

func readHTTPAnswer(response *http.Response, needsValues bool) (*answer, error) {
	body, err := readLimited(response.Body)
	if err = errors.Join(err, response.Body.Close()); err != nil {
		return nil, err
	}

	a := &answer{
		status: strconv.Itoa(response.StatusCode), meaning: meaningOfHTTPStatus(response.StatusCode),
		header: response.Header,
	}

	encoding := strings.ToLower(a.header.Get("Content-Encoding"))
	if body, err = decompress(body, encoding); err != nil {
		a.decodeErr = fmt.Errorf("the answer has Content-Encoding %.40q: %w", encoding, err)
	}
	if needsValues && strings.HasPrefix(strings.ToLower(a.header.Get("Content-Type")), "multipart/") {
		a.decodeErr = errors.New("the answer is multipart")
	}

	a.body = string(body)
	a.message, a.hasMessage = decodeJSON(body)
	return a, nil
}

func readLimited(r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, answerBytesMax+1))
	if len(data) > answerBytesMax {
		return nil, errTooLong
	}
	return data, err
}

// decompress undoes a content coding of RFC 9110, section 8.4.1.
func decompress(body []byte, encoding string) (_ []byte, err error) {
	var r io.Reader
	switch {
	case len(body) == 0, encoding == "", encoding == "identity", encoding == "utf-8": // some name their charset
		return body, nil
	case encoding == "gzip", encoding == "x-gzip":
		r, err = gzip.NewReader(bytes.NewReader(body))
	case encoding == "deflate":
		r, err = zlib.NewReader(bytes.NewReader(body))
	default:
		err = errors.New("only gzip and deflate are supported")
	}

	if err != nil {
		return nil, err
	}
	return readLimited(r)
}

func meaningOfHTTPStatus(status int) statusMeaning {
	switch status {
	case http.StatusNotFound:
		return statusNotFound
	case http.StatusUnauthorized:
		return statusLoginRefused
	case http.StatusForbidden:
		return statusForbidden
	case http.StatusBadRequest, http.StatusMethodNotAllowed, http.StatusUnsupportedMediaType,
		http.StatusUnprocessableEntity, http.StatusNotImplemented:
		return statusNotUnderstood
	}

	switch status / 100 {
	case 2:
		return statusSuccess
	case 3:
		return statusRedirect
	}
	return statusError
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// refuseHTTP2 returns connections that fail with a clear error if the node speaks only HTTP/2.
// Package http would log and quote the bytes of its frames.
func refuseHTTP2(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &http1Conn{Conn: conn}, nil
	}
}

type http1Conn struct {
	net.Conn
	hasRead bool
}

// Read recognizes the SETTINGS frame with which a server of HTTP/2 begins: see RFC 9113, section 3.4.
func (c *http1Conn) Read(data []byte) (int, error) {
	const settingsFrameType = 4

	n, err := c.Conn.Read(data)
	if !c.hasRead && n > 3 && data[0] == 0 && data[3] == settingsFrameType {
		return 0, mismatchf("the node speaks HTTP/2, as gRPC does: try protocol: grpc")
	}

	c.hasRead = true
	return n, err
}
