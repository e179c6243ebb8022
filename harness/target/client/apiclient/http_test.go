package apiclient

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"pgregory.net/rapid"

	"cartwheel/harness"
	"cartwheel/harness/target/client/login"
	"cartwheel/internal/storeerror"
	"cartwheel/internal/yamlfile"
)

const (
	plainGet = "get: {call: GET /$key, value: $body}\n"
	plainPut = "put: {call: PUT /$key, body: $value}\n"
)

var put = harness.Op{F: harness.Put, Key: "k", Value: "a"}

func parseAPI(protocol, text string) (*API, error) {
	n, err := yamlfile.Parse([]byte(text))
	if err != nil {
		return nil, err
	}
	return Parse(n, Options{Protocol: protocol, Dir: "testdata", Settings: []string{"w"}, OpenRedis: openRedis})
}

func openClient(t *testing.T, protocol, description, address string) *Client {
	t.Helper()
	api, err := parseAPI(protocol, description)
	if err != nil {
		t.Fatal(err)
	}
	c := api.Open(address, login.Login{Token: "t0"}, map[string]string{"w": "2"})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func serveHTTP(t *testing.T, description string, handle http.HandlerFunc) *Client {
	t.Helper()
	server := httptest.NewServer(handle)
	t.Cleanup(server.Close)
	return openClient(t, HTTP, description, server.Listener.Addr().String())
}

func answerWith(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Context", "c1")
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

// summarize returns a read's siblings, with - for a tombstone, and its token.
func summarize(r harness.Reading, err error) string {
	if storeerror.IsMismatch(err) {
		return "mismatch"
	} else if err != nil {
		return "error"
	}

	var values []string
	for _, s := range r.Siblings {
		if s.Tombstone {
			s.Value = "-"
		}
		values = append(values, s.Value)
	}
	return fmt.Sprintf("%v%s", values, r.Token)
}

func TestGetReadsTheDescribedAnswer(t *testing.T) {
	const (
		found    = "value: v, not-found: {found: false}"
		versions = "siblings: all, value: v, tombstone: gone, clock: c"
		conflict = "ok: 409, siblings: [detail.all, .], value: v"
	)
	for _, c := range []struct {
		fields     string
		status     int
		body, want string
	}{
		{"value: $body", 200, `{"error":"x"}`, `[{"error":"x"}]`},
		{"value: $body", 404, "no", "[]"},
		{"value: v, failed: {error: no quorum}", 404, `{"error":"no quorum"}`, "error"},
		{"value: v, failed: {error: no quorum}", 404, `{"error":"no key"}`, "[]"},
		{"value: $body, not-found: 400", 404, "no", "mismatch"},
		{"value: $body, separator: ', '", 200, "a, b, ", "[a b]"},
		{"value: $body, context: $header.x-context", 404, "", `[]"c1"`},
		{"value: .", 200, `"a"`, "[a]"},
		{"value: $key", 200, `{"k":"a"}`, "[a]"},
		{"value: base64(all.0.v)", 200, `{"all":[{"v":"YQ=="}]}`, "[a]"},
		{"value: data.v", 200, `{"data":null}`, "[]"},
		{"value: v", 200, `{"value":"a"}`, "mismatch"},
		{"value: v", 200, `{"v":["a"]}`, "mismatch"},
		{"value: v", 200, `<html>`, "mismatch"},
		{"value: v, context: c", 200, `{"v":"a"}`, "mismatch"},
		{"value: v, not-found: {v: ''}", 200, `{"v":"0"}`, "[0]"},
		{"value: v, not-found: {ok: false}", 200, `{"ok":false}`, "[]"},
		{"value: v, not-found: {error: '*not found'}", 500, `{"error":"Key Not Found"}`, "[]"},
		{found, 200, `{"v":""}`, "[]"},
		{found, 200, `{"v":"a","found":true}`, "[a]"},
		{found, 503, `{}`, "error"},
		{found, 200, `{"found":false,"error":"no quorum"}`, "error"},
		{"siblings: all, context: c", 200, `{"all":["a","b"],"c":9007199254740993}`, "[a b]9007199254740993"},
		{"siblings: all, value: v, context: all.*.c", 200, `{"all":[{"v":"a","c":"x"}]}`, `[a]["x"]`},
		{versions, 200, `{"all":[{"v":"a","c":{"x":1}},{"gone":true,"c":{"y":2}}]}`, `[a -]{"x":1,"y":2}`},
		{versions, 404, `{"all":[{"gone":true,"c":{"y":2}}]}`, `[-]{"y":2}`},
		{versions, 200, `{"all":null}`, "[]"},
		{versions, 200, `{"all":[{"v":"a","c":"opaque"}]}`, "mismatch"},
		{conflict, 409, `{"detail":{"all":[{"v":"a"},{"v":"b"}]}}`, "[a b]"},
		{conflict, 200, `{"v":"a"}`, "[a]"},
	} {
		description := "get: {call: GET /$key, " + c.fields + "}\n" + plainPut
		if strings.Contains(c.fields, "context:") || c.fields == versions {
			description = strings.Replace(description, "PUT /", "PUT /$context/", 1)
		}

		client := serveHTTP(t, description, answerWith(c.status, c.body))
		if got := summarize(client.Get(t.Context(), "k", harness.ReadOptions{})); got != c.want {
			t.Errorf("%s, answer %d %s: got %s, want %s", c.fields, c.status, c.body, got, c.want)
		}
	}
}

func TestPutFailsOnlyIfItCertainlyHasNoEffect(t *testing.T) {
	for _, c := range []struct {
		fields string
		status int
		body   string
		want   harness.Kind
	}{
		{"", 201, `{"error":null,"ok":true}`, harness.OK},
		{"", 400, "", harness.Info},
		{"", 307, "", harness.Info},
		{"", 401, "", harness.Fail},
		{"", 200, `{"success":false}`, harness.Info},
		{"", 200, `{"Err":"no quorum"}`, harness.Info},
		{"failed: []", 200, `{"error":"NONE"}`, harness.OK},
		{"failed: {result: {not: stored}}", 200, `{"result":"partial"}`, harness.Info},
		{"failed: {result: {not: stored}}", 200, `{"result":"stored"}`, harness.OK},
		{"rejected: 412", 412, "", harness.Fail},
		{"rejected: {applied: false}", 503, "", harness.Info},
	} {
		client := serveHTTP(t, plainGet+"put: {call: PUT /$key/$value, "+c.fields+"}", answerWith(c.status, c.body))
		if _, err := client.Do(t.Context(), put); harness.Complete(put, err).Kind != c.want {
			t.Errorf("%s, answer %d %s: got %v, want %v", c.fields, c.status, c.body, err, c.want)
		}
	}
}

func TestPutIsNotRepeatedAfterALostAnswer(t *testing.T) {
	for _, method := range []string{"PUT", "GET"} {
		var requests atomic.Int32
		description := plainGet + "put: {call: " + method + " /$key/$value}"
		client := serveHTTP(t, description, func(http.ResponseWriter, *http.Request) {
			if requests.Add(1) == 2 {
				panic(http.ErrAbortHandler)
			}
		})

		_, firstErr := client.Do(t.Context(), put)
		_, err := client.Do(t.Context(), put)
		if firstErr != nil || harness.Complete(put, err).Kind != harness.Info || requests.Load() != 2 {
			t.Errorf("%s: got %v and %v in %d requests, want ok and info in 2", method, firstErr, err, requests.Load())
		}
	}
}

func TestPutSendsItsContextOnlyIfItHasOne(t *testing.T) {
	const description = `get: {call: GET /$key, value: v, context: c}
put:
  call: POST /$key?c=$context&w=$w
  headers: {X-Context: $context}
  body: {v: base64($value), meta: {c: $context}, w: $w, x: [1, "1", $$]}
`
	for _, c := range []struct{ fields, token, want string }{
		{"", "", `/k?w=2 [] {"v":"YQ==","w":2,"x":[1,"1","$"]} Bearer t0`},
		{"", `"a+b"`, `/k?c=a%2Bb&w=2 [a+b] {"meta":{"c":"a+b"},`},
		{"empty-context: {}", "", `/k?c=%7B%7D&w=2 [{}] {"meta":{"c":{}},`},
	} {
		requests := make(chan string, 1)
		client := serveHTTP(t, description+c.fields, func(_ http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			requests <- fmt.Sprintln(r.URL, r.Header["X-Context"], string(body), r.Header.Get("Authorization"))
		})

		if _, err := client.Put(t.Context(), "k", "a", []byte(c.token), harness.WriteOptions{}); err != nil {
			t.Fatal(err)
		}
		if got := <-requests; !strings.HasPrefix(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestKeysAndValuesStayData(t *testing.T) {
	received := make(chan [3]string, 1)
	description := plainGet + "put: {call: 'PUT /$key?v=$value', body: {$key: $value}}"
	client := serveHTTP(t, description, func(_ http.ResponseWriter, r *http.Request) {
		var body map[string]string
		_ = json.NewDecoder(r.Body).Decode(&body)
		received <- [3]string{r.URL.Path[1:], r.URL.Query().Get("v"), body[r.URL.Path[1:]]}
	})

	texts := rapid.OneOf(rapid.String(), rapid.SampledFrom([]string{"..", "$key", "7", "true", `","x":"`}))
	rapid.Check(t, func(t *rapid.T) {
		key, value := texts.Draw(t, "key"), texts.Draw(t, "value")
		if _, err := client.Put(t.Context(), key, value, nil, harness.WriteOptions{}); err != nil {
			t.Fatal(err)
		}
		if got, want := <-received, [3]string{key, value, value}; got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	})
}

func TestCheckMissingKeyRefusesAnAnswerThatSeemsToBeAValue(t *testing.T) {
	for status, want := range map[int]bool{200: true, 404: false} {
		err := serveHTTP(t, plainGet+plainPut, answerWith(status, "no such key")).CheckMissingKey(t.Context())
		if storeerror.IsMismatch(err) != want {
			t.Errorf("status %d: got %v, want a mismatch: %t", status, err, want)
		}
	}
}

func TestReadWithAFloorIsRefusedAndNotSent(t *testing.T) {
	c := serveHTTP(t, plainGet+plainPut, func(http.ResponseWriter, *http.Request) { t.Error("the read was sent") })
	if _, err := c.Get(t.Context(), "k", harness.ReadOptions{Floor: "c1"}); !harness.Definite(err) {
		t.Errorf("got %v, want a definite failure", err)
	}
}

func TestGetDecodesOnlyWhatItKnows(t *testing.T) {
	for header, want := range map[[2]string]string{
		{"Content-Encoding", "gzip"}:        "[a]",
		{"Content-Encoding", "br"}:          "mismatch",
		{"Content-Type", "multipart/mixed"}: "mismatch",
	} {
		client := serveHTTP(t, plainGet+plainPut, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(header[0], header[1])
			body := gzip.NewWriter(w)
			_, _ = io.WriteString(body, "a")
			_ = body.Close()
		})

		if got := summarize(client.Get(t.Context(), "k", harness.ReadOptions{})); got != want {
			t.Errorf("%s: got %s, want %s", header, got, want)
		}
	}
}
