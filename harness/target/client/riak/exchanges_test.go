package riak_test

import (
	"bufio"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/target/client/dynamotest"
)

// An exchange is a recorded request to a real Riak node, and its response.
type exchange struct{ name, request, answer string }

func exchanges(t *testing.T) (all []exchange) {
	t.Helper()
	text, err := os.ReadFile("testdata/exchanges.txt")
	if err != nil {
		t.Fatal(err)
	}

	for part := range strings.SplitSeq("\n"+string(text), "\n=== ") {
		name, rest, ok := strings.Cut(part, "\n--- request\n")
		if !ok {
			continue
		}
		request, answer, _ := strings.Cut(rest, "\n--- answer\n")
		all = append(all, exchange{name, request, answer})
	}
	return all
}

const clockHeader = "X-Riak-Vclock"

// restoreCRLF restores the carriage returns in the header of a recorded message.
func restoreCRLF(text string) string {
	head, body, _ := strings.Cut(text, "\n\n")
	return strings.ReplaceAll(head, "\n", "\r\n") + "\r\n\r\n" + body
}

// parseRecorded reads a recorded answer. The recorder has added a newline to each body.
func parseRecorded(t *testing.T, e exchange) (*http.Response, string) {
	t.Helper()
	head, body, _ := strings.Cut(e.answer, "\n\n")
	lines := slices.DeleteFunc(strings.Split(head, "\n"), func(line string) bool {
		return strings.HasPrefix(line, "Content-Length:")
	})
	r, err := http.ReadResponse(bufio.NewReader(strings.NewReader(strings.Join(lines, "\r\n")+"\r\n\r\n")), nil)
	if err != nil {
		t.Fatalf("%s: %v", e.name, err)
	}
	if err := r.Body.Close(); err != nil {
		t.Fatal(err)
	}
	return r, body
}

// comparableParts returns the parts of a response in which the fake server must match Riak. It
// omits times, tags and contexts.
func comparableParts(t *testing.T, h http.Header, body string) (lines []string) {
	t.Helper()
	for _, name := range []string{clockHeader, "X-Riak-Deleted", "ETag", "Last-Modified", "Link", "Vary"} {
		if h.Get(name) != "" {
			lines = append(lines, name)
		}
	}

	kind, params, err := mime.ParseMediaType(h.Get("Content-Type"))
	lines = append(lines, kind, params["charset"])
	if err != nil || kind != "multipart/mixed" {
		if !strings.HasPrefix(body, "Siblings:") && kind == "text/plain" {
			lines = append(lines, strings.TrimSpace(body))
		}
		return append(lines, strings.Repeat("line ", strings.Count(strings.TrimSpace(body), "\n")))
	}

	parts := multipart.NewReader(strings.NewReader(body), params["boundary"])
	var all []string
	for {
		part, err := parts.NextRawPart()
		if errors.Is(err, io.EOF) {
			slices.Sort(all)
			return append(lines, all...)
		}
		if err != nil {
			t.Fatal(err)
		}

		value, err := io.ReadAll(part)
		if err != nil {
			t.Fatal(err)
		}

		var names []string
		for name := range part.Header {
			names = append(names, name)
		}

		slices.Sort(names)
		all = append(all, string(value)+" with "+strings.Join(names, ", "))
	}
}

func TestFakeServerMatchesRecordedRiakResponses(t *testing.T) {
	server := httptest.NewServer(dynamotest.New(dynamotest.Options{
		Nodes: []harness.NodeID{"n1", "n2", "n3", "n4", "n5"},
	}).Riak("n1"))
	defer server.Close()

	all := exchanges(t)
	if len(all) != 29 {
		t.Fatalf("got %d exchanges, want 29", len(all))
	}

	clocks := []string{} // pairs of a recorded vclock and the fake server's
	for _, e := range all {
		want, wantBody := parseRecorded(t, e)
		conn, err := net.Dial("tcp", server.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}

		_, err = io.WriteString(conn, strings.NewReplacer(clocks...).Replace(restoreCRLF(e.request)))
		if err != nil {
			t.Fatal(err)
		}

		got, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatal(err)
		}

		body, err := io.ReadAll(got.Body)
		if err := errors.Join(err, got.Body.Close(), conn.Close()); err != nil {
			t.Fatal(err)
		}
		if got.StatusCode != want.StatusCode {
			t.Errorf("%s: status %d, want %d", e.name, got.StatusCode, want.StatusCode)
		}

		if want.StatusCode < 400 || want.StatusCode == http.StatusNotFound {
			g, w := comparableParts(t, got.Header, string(body)), comparableParts(t, want.Header, wantBody)
			if !slices.Equal(g, w) {
				t.Errorf("%s:\ngot  %q\nwant %q", e.name, g, w)
			}
		}
		if clock := want.Header.Get(clockHeader); clock != "" {
			clocks = append(clocks, clock, got.Header.Get(clockHeader))
		}
	}
}
