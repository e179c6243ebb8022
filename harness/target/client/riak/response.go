package riak

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"slices"
	"strings"

	"cartwheel/harness"
)

const (
	clockHeader   = "X-Riak-Vclock"
	deletedHeader = "X-Riak-Deleted"
)

// responseBytesMax limits the size of an answer. No workload has values of this size.
const responseBytesMax = 64 << 20

type httpResponse struct {
	status int
	header http.Header
	body   []byte
}

func readResponse(r *http.Response) (httpResponse, error) {
	body, err := io.ReadAll(io.LimitReader(r.Body, responseBytesMax))
	if err = errors.Join(err, r.Body.Close()); err != nil {
		return httpResponse{}, err
	}
	return httpResponse{r.StatusCode, r.Header, body}, nil
}

func (h httpResponse) isSuccess() bool {
	return slices.Contains([]int{http.StatusOK, http.StatusNoContent, http.StatusMultipleChoices}, h.status)
}

// isNotFound reports whether the key has no value. It checks the body, because an unknown bucket
// type also gets 404.
func (h httpResponse) isNotFound() bool {
	return h.status == http.StatusNotFound && strings.TrimSpace(string(h.body)) == "not found"
}

// quotedBodyBytesMax limits how many bytes of an error response are quoted. Some contain a stack
// trace.
const quotedBodyBytesMax = 200

func (h httpResponse) errorText() string {
	text := bytes.TrimSpace(h.body)
	return string(text[:min(len(text), quotedBodyBytesMax)])
}

// toReading returns the siblings, and the context that covers them.
func (h httpResponse) toReading() (r harness.Reading, err error) {
	r.Token = []byte(h.header.Get(clockHeader))
	switch {
	case len(r.Token) == 0 && h.status == http.StatusOK:
		return harness.Reading{}, errors.New("a value without a context: is this Riak?")
	case len(r.Token) == 0:
		return harness.Reading{}, nil // there is no key, or its tombstone is gone
	case h.status == http.StatusMultipleChoices:
		r.Siblings, err = h.multipartSiblings()
	default:
		r.Siblings = []harness.Sibling{newSibling(h.header.Get(deletedHeader), h.body)}
	}
	return r, err
}

func newSibling(deleted string, value []byte) harness.Sibling {
	if deleted != "" {
		return harness.Sibling{Tombstone: true}
	}
	return harness.Sibling{Value: string(value)}
}

// multipartSiblings returns the siblings of an answer that has several.
func (h httpResponse) multipartSiblings() (all []harness.Sibling, err error) {
	kind, params, err := mime.ParseMediaType(h.header.Get("Content-Type"))
	if err != nil || kind != "multipart/mixed" {
		return nil, fmt.Errorf("siblings as %q, not as multipart/mixed", kind)
	}

	parts := multipart.NewReader(bytes.NewReader(h.body), params["boundary"])
	for {
		part, err := parts.NextRawPart()
		if errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, fmt.Errorf("siblings: %w", err)
		}
		value, err := io.ReadAll(part)
		if err != nil {
			return nil, fmt.Errorf("siblings: %w", err)
		}
		all = append(all, newSibling(part.Header.Get(deletedHeader), value))
	}
}
