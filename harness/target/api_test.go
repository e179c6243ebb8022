package target

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/target/thirdparty"
)

// The explanation of a repeated key proposes this claim.
func TestClaimOfRepeatsLetsPagesBeginWithTheLastKey(t *testing.T) {
	all := []string{"k1", "k2", "k3"}
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		first, _ := slices.BinarySearch(all, r.FormValue("from"))
		limit, _ := strconv.Atoi(r.FormValue("n"))
		_ = json.NewEncoder(w).Encode(all[first:min(first+limit, len(all))])
	}))
	defer node.Close()

	s, err := parseTargetFile("s.yaml", ".", "", []byte(`name: s
protocol: http
port: 1
listings: {repeats: true}
api:
  get: {call: GET /$key, value: $body}
  put: {call: PUT /$key, body: $value}
  scan: {call: "GET /?n=$limit&from=$last", keys: .}
`))
	if err != nil {
		t.Fatal(err)
	}
	client, err := s.Protocol.Open(t.Context(), thirdparty.Hello{Address: node.Listener.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = client.Close() }()

	var keys []string
	pager := property.Pager{Page: harness.Page{Prefix: "k", Limit: 1}}
	for more := true; more && len(keys) <= len(all); {
		got, err := client.(harness.Doer).Do(t.Context(), harness.Op{F: harness.Scan, Page: &pager.Page})
		if err != nil {
			t.Fatal(err)
		}
		keys = append(keys, got.Listing.Keys...)
		more = pager.Advance(harness.Op{Kind: harness.OK, Listing: got.Listing})
	}

	if !slices.Equal(keys, all) {
		t.Errorf("got %q, want %q", keys, all)
	}
}

func TestKeyVariableIsNoSecret(t *testing.T) {
	s, err := parseTargetFile("s.yaml", t.TempDir(), "", []byte(`name: s
protocol: http
port: 1
api:
  get: {call: "GET /kv?key=$key", value: $body}
  put: {call: "PUT /kv?key=$key&password=Tr0ub4dor", body: $value}
`))
	if err != nil {
		t.Fatal(err)
	}

	if got, err := s.SecretValues(); err != nil || !slices.Equal(got, []string{"Tr0ub4dor"}) {
		t.Errorf("got the secrets %q, %v; want only the password", got, err)
	}
}

func TestScanOfRedisImpliesLongPagesAndRepeats(t *testing.T) {
	const scan = "SCAN $next MATCH $prefix* COUNT $limit"
	for _, c := range []struct {
		call, stated string
		want         harness.Listings
	}{
		{scan, "", harness.Listings{ExceedsLimit: true, Repeats: true}},
		{"hscan h $next", "", harness.Listings{ExceedsLimit: true, Repeats: true}},
		{scan, "listings: {repeats: false}", harness.Listings{ExceedsLimit: true}},
		{"LIST $next $prefix $limit", "", harness.Listings{}},
	} {
		s, err := parseTargetFile("s.yaml", ".", "", []byte(`name: s
protocol: redis
port: 1
api:
  get: {call: GET $key}
  put: {call: SET $key $value}
  scan: {call: `+c.call+`, start: 0, next: 0, keys: 1}
`+c.stated))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := s.Claims(nil); err != nil || got.Listings != c.want {
			t.Errorf("%s with %q: got %+v and %v, want %+v", c.call, c.stated, got.Listings, err, c.want)
		}
	}
}
