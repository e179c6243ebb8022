package compat

import (
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// Today's daemon answers the requests in a release's http.txt as that release did. A line with ">"
// is a request. The lines with "<" after it describe the response, which may have gained headers
// and fields since.
func TestHTTPRoutesAreCompatible(t *testing.T) {
	if release, folder, ok := strings.Cut(*record, "="); ok {
		var transcript []string
		c := newHTTPClient(t, folder)
		for _, request := range lines(t, "testdata/record/http.txt") {
			transcript = append(append(transcript, request), c.send(t, request)...)
		}
		save(t, release, "http.txt", transcript)
	}
	eachRelease(t, "http.txt", func(t *testing.T, path string) {
		c := newHTTPClient(t, programs(t))
		var request string
		var response []string
		for _, line := range lines(t, path) {
			if strings.HasPrefix(line, ">") {
				request, response = line, c.send(t, line)
			} else if !slices.Contains(response, line) {
				route, _, _ := strings.Cut(strings.TrimPrefix(request, "> "), " | ")
				expectInChangelog(t, route, fmt.Sprintf("%s: got %q, want %q", request, response, line))
			}
		}
	})
}

// An httpClient sends the requests of a transcript to a daemon.
type httpClient struct {
	address string
	context string // the last Cartwheel-Context that it received; replaces $CONTEXT in requests
}

func newHTTPClient(t *testing.T, folder string) *httpClient {
	c := &httpClient{address: freeAddress(t)}
	startDaemon(t, folder, "--http-listen", c.address)
	return c
}

// send sends a request of the form "> METHOD PATH | Header: value | body TEXT". It returns the
// parts of the response that are the same in every run.
func (c *httpClient) send(t *testing.T, line string) []string {
	t.Helper()
	line = strings.ReplaceAll(strings.TrimPrefix(line, "> "), "$CONTEXT", c.context)
	line, body, _ := strings.Cut(line, " | body ")
	parts := strings.Split(line, " | ")
	method, path, _ := strings.Cut(parts[0], " ")
	request, err := http.NewRequestWithContext(t.Context(), method, "http://"+c.address+path,
		strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for _, header := range parts[1:] {
		name, value, _ := strings.Cut(header, ": ")
		request.Header.Set(name, value)
	}
	r, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	media, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	out := []string{strings.TrimSpace(fmt.Sprintf("< status %d %s", r.StatusCode, media))}
	if n := r.Header.Get("Cartwheel-Siblings"); n != "" {
		out = append(out, "< Cartwheel-Siblings: "+n)
	}
	if context := r.Header.Get("Cartwheel-Context"); context != "" {
		c.context, out = context, append(out, "< Cartwheel-Context")
	}
	var object any
	if media == "application/json" && json.Unmarshal(text, &object) == nil {
		for _, field := range jsonFields(object, "") {
			// Other values are random, or text for people.
			name, _, _ := strings.Cut(field, " = ")
			if !strings.HasSuffix(name, ".value") && name != ".keys" && name != ".code" {
				field = name
			}
			out = append(out, "< field "+field)
		}
	} else if media == "application/octet-stream" && len(text) > 0 {
		out = append(out, "< body "+string(text))
	}
	return slices.Compact(out)
}

// jsonFields lists the leaves of a JSON value as "PATH = VALUE", sorted. The elements of an array
// have the path of the array.
func jsonFields(value any, path string) (out []string) {
	switch value := value.(type) {
	case map[string]any:
		for name, v := range value {
			out = append(out, jsonFields(v, path+"."+name)...)
		}
	case []any:
		for _, v := range value {
			out = append(out, jsonFields(v, path)...)
		}
	default:
		out = append(out, fmt.Sprint(path, " = ", value))
	}
	slices.Sort(out)
	return out
}
