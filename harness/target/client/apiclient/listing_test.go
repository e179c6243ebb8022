package apiclient

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/emptypb"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/internal/storeerror"
	"cartwheel/internal/testmark"
)

const grpcScan = "scan: {call: List, body: {prefix: $prefix, limit: $limit, after: $next}, " +
	"keys: items.*.key, next: token}\n"

// listAll returns the keys with the prefix k, or the kind of the first error.
func listAll(t *testing.T, c *Client) string {
	t.Helper()
	var keys []string
	for page := (harness.Page{Prefix: "k", Limit: 2}); ; {
		r, err := c.Do(t.Context(), harness.Op{F: harness.Scan, Page: &page})
		if err != nil {
			return summarize(r, err)
		}

		keys = append(keys, r.Listing.Keys...)
		if page.After = r.Listing.Next; page.After == "" {
			return fmt.Sprint(keys)
		}
	}
}

func TestScanFollowsTheDescribedPages(t *testing.T) {
	const (
		byToken = "call: 'GET /?p=$prefix&n=$limit&c=$next', keys: keys, next: c"
		byKey   = "call: 'GET /?p=$prefix&n=$limit&a=$last', keys: keys"
		first   = "/?p=k&n=2"
		all     = "[k1 k2 k3]"
	)

	for name, c := range map[string]struct {
		fields string
		pages  map[string]string // by the URL and the body of the request; others get 404
		want   string
	}{
		"a token": {byToken, map[string]string{
			first: `{"keys":["k1","k2"],"c":"a&b"}`, first + "&c=a%26b": `{"keys":null,"c":"z"}`,
			first + "&c=z": `{"keys":["k3"]}`,
		}, all},
		"a cursor from 0 to 0": {byToken + ", start: 0", map[string]string{
			first + "&c=0": `{"keys":["k1","k2"],"c":17}`, first + "&c=17": `{"keys":["k3"],"c":0}`,
		}, all},
		"a token with fields": {"call: POST /, body: {p: $prefix, n: $limit, c: $next}, " +
			"keys: items.*.k, next: c", map[string]string{
			`/{"n":2,"p":"k"}`:              `{"items":[{"k":"k1"},{"k":"k2"}],"c":{"id":2}}`,
			`/{"c":{"id":2},"n":2,"p":"k"}`: `{"items":[{"k":"k3"}],"c":{}}`,
		}, all},
		"a token on the last page": {byToken + ", last-page: {more: false}", map[string]string{
			first: `{"keys":["k1","k2"],"c":0,"more":true}`, first + "&c=0": `{"keys":["k3"],"c":1}`,
		}, all},
		"the last key": {byKey, map[string]string{
			first: `{"keys":["k1"]}`, first + "&a=k1": `{"keys":["k2","k3"]}`, first + "&a=k3": `{"keys":[]}`,
		}, all},
		"no prefix": {"call: 'GET /?n=$limit&a=$last', keys: ., start: $prefix", map[string]string{
			"/?n=2&a=k": `["k1","k2"]`, "/?n=2&a=k2": `["k3","l1"]`, "/?n=2&a=l1": `[]`,
		}, all},
		"names of fields": {byToken, map[string]string{first: `{"keys":{"k1":"a","k2":"b","k3":"c"}}`}, all},
		"a foreign key":   {byToken, map[string]string{first: `{"keys":["l1"]}`}, "[l1]"},
		"base64": {
			"call: 'GET /?p=$prefix&n=$limit&c=$next', keys: base64(keys), next: c",
			map[string]string{first: `{"keys":["azE="]}`},
			"[k1]",
		},
		"lines": {
			`call: 'GET /?p=$prefix&n=$limit&c=$next', keys: $body, separator: "\n", next: $header.Next`,
			map[string]string{first: "k1\nk2\nk3\n"},
			all,
		},
		"no list":         {byToken, map[string]string{first: `{}`}, "mismatch"},
		"no list, stated": {byToken + ", not-found: {keys: null}", map[string]string{first: `{}`}, "[]"},
		"404":             {byToken, nil, "mismatch"},
		"404, stated":     {byToken + ", not-found: 404", nil, "[]"},
		"keys, although stated as not found": {byToken + ", not-found: {$status: 200, more: false}", map[string]string{
			first: `{"keys":["k1","k2"],"c":"a","more":true}`, first + "&c=a": `{"keys":["k3"],"more":false}`,
		}, all},
		"a token without a list": {byToken + ", not-found: {keys: null}", map[string]string{
			first: `{"c":"a"}`, first + "&c=a": `{"keys":["k1","k2"],"c":"b"}`, first + "&c=b": `{"c":"b"}`,
		}, "[k1 k2]"},
		"a message in place of keys": {
			"call: 'GET /?p=$prefix&n=$limit&a=$last', keys: ., not-found: {note: empty}",
			map[string]string{first: `{"note":"empty"}`},
			"[]",
		},
		"decorated keys": {byKey + ", listed-as: /$key.json", map[string]string{
			first: `{"keys":["/k1.json","/k2"]}`, first + "&a=%2Fk2": `{"keys":["/k3.json"]}`,
			first + "&a=k3": `{"keys":[]}`,
		}, "[k1 /k2 k3]"},
		"from the last key": {byKey + ", inclusive: true", map[string]string{
			first: `{"keys":["k1","k2"]}`, "/?p=k&n=3&a=k2": `{"keys":["k2","k3"]}`, "/?p=k&n=3&a=k3": `{"keys":["k3"]}`,
		}, all},
		"from a deleted key": {byKey + ", inclusive: true, last-page: {more: false}", map[string]string{
			first: `{"keys":["k1","k2"],"more":true}`, "/?p=k&n=3&a=k2": `{"keys":["k3","k4","k5"]}`,
			"/?p=k&n=3&a=k4": `{"keys":["k4","k5"]}`,
		}, "[k1 k2 k3 k4 k5]"},
		"items with parts": {byToken, map[string]string{first: `{"keys":[{"k":"k1"}]}`}, "mismatch"},
		"an error":         {byToken, map[string]string{first: `{"keys":[],"error":"no quorum"}`}, "error"},
		"no way on": {
			byKey + ", last-page: {more: false}", map[string]string{first: `{"keys":[],"more":true}`}, "error",
		},
	} {
		client := serveHTTP(t, plainGet+plainPut+"scan: {"+c.fields+"}", func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			page, exists := c.pages[r.RequestURI+string(body)]
			if !exists {
				w.WriteHeader(http.StatusNotFound)
			}
			_, _ = io.WriteString(w, page)
		})

		if got := listAll(t, client); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestScanOverGRPCSendsItsTokenBackUnchanged(t *testing.T) {
	pages := map[string]string{ // on the wire
		"\x0a\x01k\x10\x02":                 "\x0a\x04\x0a\x02k1\x0a\x04\x0a\x02k2\x12\x02\xff\x00",
		"\x0a\x01k\x10\x02\x1a\x02\xff\x00": "\x0a\x04\x0a\x02k3",
	}
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		message := new(emptypb.Empty)
		if err := stream.RecvMsg(message); err != nil {
			return err
		}

		request := slices.Sorted(slices.Values(message.ProtoReflect().GetUnknown())) // fields come in any order
		for wanted, page := range pages {
			if slices.Equal(request, slices.Sorted(slices.Values([]byte(wanted)))) {
				message.ProtoReflect().SetUnknown([]byte(page))
				return stream.SendMsg(message)
			}
		}
		return io.ErrUnexpectedEOF
	}))

	if got := listAll(t, serveGRPC(t, grpcDescription+grpcScan, server)); got != "[k1 k2 k3]" {
		t.Errorf("got %s, want k1, k2 and k3", got)
	}
}

func TestOwnersKeepTheirOrder(t *testing.T) {
	owners := harness.Op{F: harness.Owners, Key: "k"}
	description := plainGet + plainPut + "owners: {call: GET /ring/$key, nodes: replicas.*.host}"

	r, err := serveHTTP(t, description,
		answerWith(200, `{"replicas":[{"host":"db3"},{"host":"db1"}]}`)).Do(t.Context(), owners)
	if want := []harness.NodeID{"db3", "db1"}; err != nil || !slices.Equal(r.Owners, want) || r.Answer.Doubt != "" {
		t.Errorf("got %+v and %v, want the owners %v without a doubt", r, err, want)
	}

	_, err = serveHTTP(t, description, answerWith(200, `{"nodes":[]}`)).Do(t.Context(), owners)
	if !storeerror.IsMismatch(err) {
		t.Errorf("another field: got %v, want a mismatch", err)
	}
}

func TestPutTTLSendsTheTimeToLive(t *testing.T) {
	var got string
	client := serveHTTP(t, plainGet+plainPut+
		"put-ttl: {call: 'PUT /$key?ttl=${ttl}s', body: {v: $value, s: $ttl, ms: $ttl_millis}}",
		func(_ http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			got = r.RequestURI + " " + string(body)
		})

	_, err := client.Do(t.Context(), harness.Op{F: harness.PutTTL, Key: "k", Value: "a", TTL: time.Hour})
	if want := `/k?ttl=3600s {"ms":3600000,"s":3600,"v":"a"}`; err != nil || got != want {
		t.Errorf("got %s and %v, want %s", got, err, want)
	}
}

func TestDescribedListingsAndExpiryAreChecked(t *testing.T) {
	testmark.Slow(t)
	for _, workload := range []string{"scan", "ttl"} {
		s := fakeStore{scan: "next: cursor", test: engine.Test{Workload: workload, Time: 20 * time.Second}}
		s.expect(t, harness.Valid)

		s.listsDeleted, s.ignoresTTL = workload == "scan", workload == "ttl"
		s.expect(t, harness.Invalid)
	}
}

func TestWrongPathOfTheTokenAccusesNoStore(t *testing.T) {
	testmark.Slow(t)
	s := fakeStore{scan: "next: token", test: engine.Test{Workload: "scan", Time: 20 * time.Second}}
	s.expect(t, harness.Unknown, "check the paths in api.scan")
}

func TestListingThatEndsEarlyNeedsNoQuestionOnceALaterPageHadKeys(t *testing.T) {
	testmark.Slow(t)
	s := fakeStore{scan: "next: cursor", test: engine.Test{Workload: "scan", Time: 20 * time.Second}}
	s.listsBelowCursor = true
	s.expect(t, harness.Invalid)
}

func TestPageInANewFormIsAskedAbout(t *testing.T) {
	testmark.Slow(t)
	s := fakeStore{scan: "next: cursor", test: engine.Test{Workload: "scan", Time: 20 * time.Second}}
	s.override = func(r fakeRequest) string {
		if r.F == harness.Scan && r.Node == "n2" && r.sinceLoad > time.Second {
			return `200 {"keys":[],"more":false,"partial":true}`
		}
		return ""
	}

	res := s.expect(t, harness.Unknown, "failed: {$status: 200, partial: true}")
	s.followAdvice(t, res, "complete").expect(t, harness.Invalid)
}

func TestPageWithoutItsListIsAskedAbout(t *testing.T) {
	s := fakeStore{scan: "next: cursor", omitsEmptyList: true, test: engine.Test{Workload: "scan"}}
	s = s.followAdvice(t, s.expect(t, harness.Unknown, "not-found: {keys: null}"), "no keys")
	s.expect(t, harness.Valid)

	s.listsDeleted = true
	s.expect(t, harness.Invalid)
}

func TestFormOfAllListingsIsAskedAbout(t *testing.T) {
	testmark.Slow(t)
	const byKey = "call: GET /$prefix/$limit/$last"
	for line, s := range map[string]fakeStore{
		`listed-as: "/$key"`:        {scan: "next: cursor", listedAs: "/%s"},
		`listed-as: $key.json`:      {scan: "next: cursor\nok: {partial: false}", listedAs: "%s.json"},
		`listed-as: "kv/$key.json"`: {scan: "next: cursor\nlisted-as: kv/$key", listedAs: "kv/%s.json"},
		"inclusive: true":           {scan: byKey + "\nlast-page: {more: false}", listsInclusively: true},
	} {
		t.Run(line, func(t *testing.T) {
			s.test = engine.Test{Workload: "scan"}
			res := s.expect(t, harness.Unknown, line)
			s.followAdvice(t, res, "should").expect(t, harness.Invalid)

			s = s.followAdvice(t, res, "by design")
			s.expect(t, harness.Valid)
			s.listsDeleted = true
			s.expect(t, harness.Invalid)
		})
	}

	s := fakeStore{scan: "next: cursor", listedAs: "%x", test: engine.Test{Workload: "scan"}}
	s.expect(t, harness.Unknown, "write a client program")

	s.listedAs, s.listsInclusively = "", true // the store's own token is wrong
	s.expect(t, harness.Invalid)
}

func TestDataBetweenListedKeysIsAskedAbout(t *testing.T) {
	for _, data := range [][]string{{"a value"}, {"a value", "7"}} {
		s := fakeStore{scan: "next: cursor", listedAfterKey: data, test: engine.Test{Workload: "scan"}}
		res := s.expect(t, harness.Unknown, `listed "a value" after the key`, "leave $prefix out")
		s.followAdvice(t, res, "should").expect(t, harness.Invalid)
	}
}
