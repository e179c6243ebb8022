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

// answerMax limits the size of an answer. No workload has values of this size.
const answerMax = 64 << 20

// An answer is an HTTP response.
type answer struct {
	status int
	header http.Header
	body   []byte
}

func read(r *http.Response) (answer, error) {
	body, err := io.ReadAll(io.LimitReader(r.Body, answerMax))
	if err = errors.Join(err, r.Body.Close()); err != nil {
		return answer{}, err
	}
	return answer{r.StatusCode, r.Header, body}, nil
}

func (a answer) ok() bool {
	return slices.Contains([]int{
		http.StatusOK, http.StatusNoContent, http.StatusMultipleChoices,
	}, a.status)
}

// missing reports whether the key has no value. It checks the body, because an unknown bucket type
// also gets 404.
func (a answer) missing() bool {
	return a.status == http.StatusNotFound && strings.TrimSpace(string(a.body)) == "not found"
}

// reasonMax limits how many bytes of an error response are quoted. Some contain a stack trace.
const reasonMax = 200

func (a answer) reason() string {
	text := bytes.TrimSpace(a.body)
	return string(text[:min(len(text), reasonMax)])
}

// reading returns the siblings, and the context that covers them.
func (a answer) reading() (r harness.Reading, err error) {
	r.Token = []byte(a.header.Get(clockHeader))
	switch {
	case len(r.Token) == 0 && a.status == http.StatusOK:
		return harness.Reading{}, errors.New("a value without a context: is this Riak?")
	case len(r.Token) == 0:
		return harness.Reading{}, nil // there is no key, or its tombstone is gone
	case a.status == http.StatusMultipleChoices:
		r.Siblings, err = a.parts()
	default:
		r.Siblings = []harness.Sibling{sibling(a.header.Get(deletedHeader), a.body)}
	}
	return r, err
}

func sibling(deleted string, value []byte) harness.Sibling {
	if deleted != "" {
		return harness.Sibling{Tombstone: true}
	}
	return harness.Sibling{Value: string(value)}
}

// parts returns the siblings of an answer that has several.
func (a answer) parts() (all []harness.Sibling, err error) {
	kind, params, err := mime.ParseMediaType(a.header.Get("Content-Type"))
	if err != nil || kind != "multipart/mixed" {
		return nil, fmt.Errorf("siblings as %q, not as multipart/mixed", kind)
	}
	parts := multipart.NewReader(bytes.NewReader(a.body), params["boundary"])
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
		all = append(all, sibling(part.Header.Get(deletedHeader), value))
	}
}
