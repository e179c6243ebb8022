package main

import (
	"io"
	"mime"
	"mime/multipart"
	"net/url"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"cartwheel/store"
	"cartwheel/store/client"
)

func (h httpResponse) context() string { return h.Header.Get(contextHeader) }

// siblings returns the siblings in an answer, sorted.
func (h httpResponse) siblings(t *testing.T) (values []string) {
	t.Helper()
	_, params, err := mime.ParseMediaType(h.Header.Get("Content-Type"))
	if err != nil {
		t.Fatal(err)
	}

	for r := multipart.NewReader(strings.NewReader(h.body), params["boundary"]); ; {
		part, err := r.NextPart()
		if err == io.EOF {
			return slices.Sorted(slices.Values(values))
		} else if err != nil {
			t.Fatal(err)
		}
		value, err := io.ReadAll(part)
		if err != nil {
			t.Fatal(err)
		}
		values = append(values, string(value))
	}
}

func TestKeyHasAURL(t *testing.T) {
	_, web := startHTTPNode(t)
	cart := "http://" + web + "/v1/keys/cart:1"
	sendRequest(t, "GET", cart, "").expect(t, 404, "no value")
	sendRequest(t, "DELETE", cart, "").expect(t, 404, "no value")
	first := sendRequest(t, "PUT", cart, "milk", "Content-Type", "application/x-www-form-urlencoded").
		expect(t, 204, "")
	sendRequest(t, "GET", cart+"?r=all&node_confirms=one&mode=strict&timeout=30s&floor="+first.context(), "").
		expect(t, 200, "milk")
	if head := sendRequest(t, "HEAD", cart, "").expect(t, 200, ""); head.ContentLength != 4 || head.context() == "" {
		t.Errorf("HEAD: %v, want a length of 4 and a context", head.Header)
	}

	// Two clients that have both read only "milk" create siblings. The second has not seen the
	// first one's value.
	sendRequest(t, "PUT", cart+"?w=quorum&dw=1", "milk,eggs", contextHeader, first.context()).expect(t, 204, "")
	second := sendRequest(t, "PUT", cart, "milk,\r\n--soap", contextHeader, first.context()).expect(t, 204, "")
	if second.context() != "" || second.Header.Get(siblingCountHeader) != "2" {
		t.Errorf("a put that leaves siblings: %v; want 2 siblings and no context", second.Header)
	}
	both := sendRequest(t, "GET", cart, "").expect(t, 300, "")
	if got := both.siblings(t); !slices.Equal(got, []string{"milk,\r\n--soap", "milk,eggs"}) {
		t.Errorf("siblings: %q, want both values unchanged", got)
	}
	sendRequest(t, "HEAD", cart, "").expect(t, 300, "")
	sendRequest(t, "GET", cart, "", "Accept", "application/json").expect(t, 300, `{"value":"bWlsayxlZ2dz"}`)
	sendRequest(t, "PUT", cart, "merged", contextHeader, both.context()).expect(t, 204, "")

	// A delete with a context removes only what that covers; one without removes what it reads.
	if old := sendRequest(t, "DELETE", cart, "", contextHeader, both.context()).expect(t, 204,
		""); old.context() != "" {
		t.Error("the context of a delete covers a value that its client has not seen")
	}
	sendRequest(t, "GET", cart, "").expect(t, 200, "merged")
	sendRequest(t, "DELETE", cart+"?r=1&w=1", "").expect(t, 204, "")
	sendRequest(t, "GET", cart, "").expect(t, 404, "no value")
	sendRequest(t, "PUT", cart, "").expect(t, 204, "")
	if empty := sendRequest(t, "GET", cart, "").expect(t, 200, ""); empty.body != "" {
		t.Errorf("an empty value reads as %q", empty.body)
	}

	sendRequest(t, "PUT", cart+"/brief?ttl=1ns", "gone").expect(t, 204, "")
	sendRequest(t, "GET", cart+"/brief", "").expect(t, 404, "no value")
	largest := strings.Repeat("x", store.ValueSizeBytesMax)
	sendRequest(t, "PUT", cart+"/large", largest).expect(t, 204, "")
	sendRequest(t, "GET", cart+"/large", "").expect(t, 200, largest)
	for range store.SiblingsMax {
		sendRequest(t, "PUT", cart+"/full", "x").expect(t, 204, "")
	}
	sendRequest(t, "PUT", cart+"/full", "x").expect(t, 409, "SIBLINGS")
}

func TestValueIsNeverActiveContent(t *testing.T) {
	_, web := startHTTPNode(t)
	page := "http://" + web + "/v1/keys/page.html"
	sendRequest(t, "PUT", page, "<script>alert(1)</script>", "Content-Type", "text/html").expect(t, 204, "")
	h := sendRequest(t, "GET", page, "", "Accept", "text/html").expect(t, 200, "<script>").Header
	if h.Get("Content-Type") != "application/octet-stream" || h.Get("X-Content-Type-Options") != "nosniff" ||
		!strings.Contains(h.Get("Content-Security-Policy"), "sandbox") {
		t.Errorf("got %v, want application/octet-stream with nosniff and a sandbox", h)
	}
}

func TestEveryKeyHasItsOwnURL(t *testing.T) {
	address, web := startHTTPNode(t, "--storage", "memory")
	c, err := client.Dial(client.Options{Addresses: []string{address}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	same := func(path, key string) {
		t.Helper()
		at := "http://" + web + keysPath + path
		sendRequest(t, "PUT", at, key).expect(t, 204, "")
		got, err := c.Get(t.Context(), store.Key(key), store.ReadOptions{})
		if live := client.Live(got.Siblings); err != nil || len(live) != 1 || string(live[0].Value) != key {
			t.Errorf("%s is not the key %q: %v, %v", path, key, live, err)
		}
		sendRequest(t, "DELETE", at, "").expect(t, 204, "")
	}

	for path, key := range map[string]string{
		"a/b": "a/b", "a%2Fb": "a/b", "a//b/": "a//b/", "a/../b": "a/../b", "/": "/", ".": ".",
		"a+b%20c": "a+b c", "%252F": "%2F", "%00%ff%0A%3F%23": "\x00\xff\n?#", "größe": "größe",
	} {
		same(path, key)
	}

	rapid.Check(t, func(t *rapid.T) {
		key := string(rapid.SliceOfN(rapid.Byte(), 1, store.KeySizeBytesMax).Draw(t, "key"))
		same(url.PathEscape(key), key)
	})
}

func TestMistakesWithKeysAreRefusedAndChangeNothing(t *testing.T) {
	_, web := startHTTPNode(t)
	keys := "http://" + web + keysPath
	sendRequest(t, "PUT", keys+"k", "kept").expect(t, 204, "")
	foreign := sendRequest(t, "PUT", keys+"other", "x").context()
	for _, c := range []struct {
		method, path string
		headers      []string
		status       int
		says         string
	}{
		{"PUT", "", nil, 400, "key of 0 bytes"},
		{"PUT", strings.Repeat("k", 1025), nil, 400, "key of 1025 bytes"},
		{"POST", "k", nil, 405, "want GET, HEAD, PUT, DELETE"},
		{"PUT", "k?r=1", nil, 400, "PUT has only n, w,"},
		{"DELETE", "k?ttl=1s", nil, 400, "DELETE has only"},
		{"PUT", "k?w=4", nil, 400, "INVALID"},
		{"PUT", "k?w=-1", nil, 400, "want a number"},
		{"PUT", "k?w=4294967297", nil, 400, "want a number"},
		{"PUT", "k?w=1&w=1", nil, 400, "twice"},
		{"PUT", "k?w=1;dw=1", nil, 400, "semicolon"},
		{"PUT", "k?ttl=60", nil, 400, "with its unit"},
		{"PUT", "k?ttl=2000000h", nil, 400, "INVALID"},
		{"PUT", "k?durability=some", nil, 400, "none of"},
		{"GET", "k?mode=lazy", nil, 400, "sloppy or strict"},
		{"GET", "k?floor=YQ", nil, 400, "BAD_CONTEXT"},
		{"PUT", "k", []string{contextHeader, "not a context"}, 400, contextHeader},
		{"PUT", "k", []string{contextHeader, foreign}, 400, "BAD_CONTEXT"},
		{"DELETE", "k", []string{contextHeader, ""}, 400, contextHeader},
		{"PUT", "k", []string{"If-None-Match", "*"}, 400, "not supported"},
		{"PUT", "k", []string{"Content-Encoding", "br"}, 415, "gzip"},
		{"PUT", "k", []string{"Content-Encoding", "gzip"}, 400, "read the body"},
	} {
		sendRequest(t, c.method, keys+c.path, "lost", c.headers...).expect(t, c.status, c.says).
			expect(t, c.status, `"definite":"true"`)
	}
	sendRequest(t, "GET", keys+"k", "").expect(t, 200, "kept")
}
