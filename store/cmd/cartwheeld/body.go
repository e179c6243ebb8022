package main

import (
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"cartwheel/store"
	"cartwheel/store/rpc"
)

const (
	// messageBytesMax limits a message. The largest value fits in base64, also if the client's
	// library escapes every slash.
	messageBytesMax = 4 * store.ValueSizeBytesMax
	// inFlightBodyBytesMax limits the bodies of all requests under way. Further ones are refused.
	inFlightBodyBytesMax = 128 << 20
	// bodyDiscardTimeout is how long the rest of a refused body is read and dropped.
	bodyDiscardTimeout = 5 * time.Second
)

// readBody returns the decompressed body of a request, or fails if it has more than most bytes.
// The bytes count toward total until release is called. Call release after an error too.
func readBody(r *http.Request, most int64, total *atomic.Int64) (body []byte, release func(), err error) {
	from := &bodyBudgetReader{Reader: r.Body, total: total}
	release = func() { total.Add(-from.read) }
	tooLarge := func() error {
		return rpc.Encode(fmt.Errorf("the body has more than %d bytes: %w", most, store.ErrTooLarge), "")
	}
	if r.ContentLength > most {
		return nil, release, tooLarge()
	}

	switch encoding := strings.ToLower(r.Header.Get("Content-Encoding")); encoding {
	case "", "identity":
	case "gzip":
		from.Reader, err = gzip.NewReader(r.Body)
	default:
		return nil, release, httpErrorf(http.StatusUnsupportedMediaType, "Content-Encoding %.40q: want gzip or none",
			encoding)
	}

	if err == nil {
		body, err = io.ReadAll(io.LimitReader(from, most+1))
	}

	switch {
	case int64(len(body)) > most:
		err = tooLarge()
	case errors.Is(err, store.ErrOverloaded):
		err = rpc.Encode(err, "")
	case os.IsTimeout(err):
		err = httpErrorf(http.StatusRequestTimeout, "the request took more than %v", readTimeout)
	case err != nil:
		err = httpErrorf(http.StatusBadRequest, "read the body: %v", err)
	}
	return body, release, err
}

// A bodyBudgetReader adds what it reads to a total, and fails when that exceeds
// inFlightBodyBytesMax.
type bodyBudgetReader struct {
	io.Reader
	read  int64
	total *atomic.Int64
}

func (c *bodyBudgetReader) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.read += int64(n)
	if c.total.Add(int64(n)) > inFlightBodyBytesMax && n > 0 {
		return n, fmt.Errorf("the requests under way have more than %d bytes: %w",
			inFlightBodyBytesMax, store.ErrOverloaded)
	}
	return n, err
}

// sendErrorAndDrainBody answers at once, and then drops what the client still sends. Many clients
// read only after they have sent everything, and would see a broken connection instead of the
// answer.
func sendErrorAndDrainBody(w http.ResponseWriter, r *http.Request, err error) {
	control := http.NewResponseController(w)
	w.Header().Set("Connection", "close")
	duplexErr := control.EnableFullDuplex()
	sendError(w, r, err)
	if duplexErr == nil && control.Flush() == nil &&
		control.SetReadDeadline(time.Now().Add(bodyDiscardTimeout)) == nil {
		_, _ = io.Copy(io.Discard, r.Body) // the connection is closed in any case
	}
}
