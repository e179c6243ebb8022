package main

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/storepb"
)

// post sends JSON to a node and returns its answer.
func post(t *testing.T, url, body string) (status int, answer map[string]any) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}

	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()

	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &answer); err != nil {
		answer = map[string]any{"message": string(text)}
	}
	return resp.StatusCode, answer
}

func TestClientsMaySpeakJSON(t *testing.T) {
	address, web := freeAddress(t), freeAddress(t)
	stop, _ := startDaemon(t, nil, append(singleNodeArgs(t, address, address), "--http-listen", web)...)
	waitUntilReady(t, address)
	api := "http://" + web + "/v1/"

	// "cart" and "milk" in base64
	status, put := post(t, api+"put", `{"key": "Y2FydA==", "value": "bWlsaw=="}`)
	if status != http.StatusOK || put["context"] == nil {
		t.Fatalf("put: %d %v, want 200 with a context", status, put)
	}

	c, err := client.Dial(client.Options{Addresses: []string{address}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	if got, err := c.Get(t.Context(), "cart", store.ReadOptions{}); err != nil ||
		len(got.Siblings) != 1 || string(got.Siblings[0].Value) != "milk" {
		t.Errorf("gRPC reads %v, %v; want milk", got.Siblings, err)
	}
	if status, got := post(t, api+"list", `{"prefix": "Y2E=", "limit": 5}`); status != http.StatusOK ||
		fmt.Sprint(got["keys"]) != "[Y2FydA==]" {
		t.Errorf("list: %d %v, want 200 with the key cart", status, got)
	}

	status, del := post(t, api+"delete", fmt.Sprintf(`{"key": "Y2FydA==", "context": %q}`, put["context"]))
	if status != http.StatusOK {
		t.Errorf("delete: %d %v, want 200", status, del)
	}
	if status, got := post(t, api+"get", `{"key": "Y2FydA=="}`); status != http.StatusOK ||
		fmt.Sprint(got["versions"]) != "[map[tombstone:true]]" {
		t.Errorf("get: %d %v, want 200 with one tombstone", status, got)
	}

	for name, c := range map[string]struct {
		path, body string
		status     int
		says       string
	}{
		"no JSON":            {"put", `{"key`, http.StatusBadRequest, "unexpected"},
		"a misspelled field": {"put", `{"key": "YQ==", "contxt": "YQ=="}`, http.StatusBadRequest, "contxt"},
		"no key":             {"get", `{}`, http.StatusBadRequest, "key of 0 bytes"},
		"operators' service": {"status", `{}`, http.StatusNotFound, "Not Found"},
	} {
		status, got := post(t, api+c.path, c.body)
		if said, _ := got["message"].(string); status != c.status || !strings.Contains(said, c.says) {
			t.Errorf("%s: %d %v, want %d and %q", name, status, got, c.status, c.says)
		}
	}

	if err := stop(); err != nil {
		t.Error(err)
	}
}

func TestJSONIsReadAsClientsSendIt(t *testing.T) {
	_, web := startHTTPNode(t)
	api := "http://" + web + "/v1/"
	const get, milk = `{"key": "YQ=="}`, `"value":"bWlsaw=="`
	sendRequest(t, "POST", api+"put?options.w=1&options.mode=2&options.durability=DURABILITY_ALL",
		`{"key": "YQ", "value": "bWlsaw"}`).expect(t, 200, "context")
	for _, media := range []string{"application/json;charset=UTF-8", `Application/JSON; charset="ISO-8859-1"`, ""} {
		sendRequest(t, "POST", api+"get", get, "Content-Type", media).expect(t, 200, milk)
	}
	sendRequest(t, "POST", api+"get", "\ufeff"+get+"\r\n", "X-Server-Timeout", "30.5").expect(t, 200, milk)
	sendRequest(t, "POST", api+"get", gzipText(t, get), "Content-Encoding", "gzip").expect(t, 200, milk)
	sendRequest(t, "POST", api+"get?key=YQ==", "").expect(t, 200, milk)
	sendRequest(t, "POST", api+"ring", "{}").expect(t, 200, `"id":"n1"`)
	// the largest value, from a library that escapes slashes
	sendRequest(t, "POST", api+"put", `{"key": "Yg==", "value": "`+
		strings.Repeat(`\/`, store.ValueSizeBytesMax/3*4)+`\/w=="}`).expect(t, 200, "context")

	for _, c := range []struct {
		path, body string
		status     int
		says       string
	}{
		{"put", `{"key": "order1", "value": "b25l"}`, 400, `key: \"order1\" is not canonical base64`},
		{"get", `{"key": "order2=="}`, 400, "not canonical"},
		{"get", `{"key": "YWJj\n"}`, 400, "not canonical"},
		{"get", `{"key": "cart:1"}`, 400, "base64"},
		{"get?key=order2", `{}`, 400, "not canonical"},
		{"get", `{"key": "YQ==", "options": {"floor": "YR"}}`, 400, "floor: "},
		{"put", `{"key": "YQ==", "value": "hello1"}`, 400, "value: "},
		{"put", `{"key": "YQ==", "write_id": "YR"}`, 400, "write_id: "},
		{"list", `{"prefix": "order1"}`, 400, "prefix: "},
		{"list", ``, 400, "empty"},
		{"list", `null`, 400, "unexpected"},
		{"get", "{\x00}\x00", 400, "UTF-8"},
		{"get", strings.Repeat("[", 1e6), 400, "unexpected"},
		{"put?ttl=1s", get, 400, `parameter \"ttl\"`},
		{"put?options.w=many", get, 400, "options.w"},
		{"put?options.w=4", get, 400, "INVALID"},
		{"put", `{"key": "YQ==", "options": {"mode": 9}}`, 400, "INVALID"},
		{"put", `{"key": "YQ==", "options": {"timeoutNanos": -1}}`, 400, "INVALID"},
		{"delete", get, 400, "context"},
		{"put", `{"key": "YQ==", "value": "` + strings.Repeat("A", 2<<20) + `"}`, 413, "TOO_LARGE"},
	} {
		sendRequest(t, "POST", api+c.path, c.body, "Cartwheel-Request", "r7").expect(t, c.status, c.says).
			expect(t, c.status, `"definite":"true","request":"r7"`)
	}
	sendRequest(t, "POST", api+"get", get, "Content-Type", "text/plain").expect(t, 415, "application/json")
	sendRequest(t, "GET", api+"get", "").expect(t, 405, "want POST")
	sendRequest(t, "POST", api+"get", get).expect(t, 200, `"versions":[{`+milk+`}]`)
}

// Whatever is accepted as a key is an encoding of that key, so no two keys collide.
func FuzzKeysInJSON(f *testing.F) {
	for _, seed := range []string{"YQ==", "YQ", "YR", "order1", "-_-_", "+/+/", "YWJj\n", "YQ="} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var r storepb.GetRequest
		if setField(&r, "key", text) != nil {
			return
		}
		var encodings []string
		for _, e := range []*base64.Encoding{
			base64.StdEncoding, base64.RawStdEncoding, base64.URLEncoding, base64.RawURLEncoding,
		} {
			encodings = append(encodings, e.EncodeToString(r.GetKey()))
		}
		if !slices.Contains(encodings, text) {
			t.Errorf("%q is read as the key that is written %q", text, encodings[0])
		}
	})
}
