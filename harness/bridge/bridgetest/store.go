package bridgetest

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// A Store keeps values by key. A key may be any text.
type Store struct {
	mu       sync.Mutex
	values   map[string]string
	expires  map[string]time.Time
	items    map[string][]string
	siblings map[string]siblings
	rows     map[string]map[string]*string
}

// siblings are concurrent values of a key.
type siblings struct {
	Values  []string `json:"values"`
	Version int      `json:"version"` // a put with this version replaces the values
}

// Serve serves an empty store until the test ends, and returns its address.
func Serve(t testing.TB) (s *Store, address string) {
	t.Helper()
	s = &Store{
		values:   map[string]string{},
		expires:  map[string]time.Time{},
		items:    map[string][]string{},
		siblings: map[string]siblings{},
		rows:     map[string]map[string]*string{},
	}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	return s, server.Listener.Addr().String()
}

// Keys returns the number of keys.
func (s *Store) Keys() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.values) + len(s.items) + len(s.siblings) + len(s.rows)
}

// ServeHTTP serves these requests. KEY is escaped, so that it is one part of the path:
//
//	GET, PUT, DELETE /kv/KEY         a register; 404: it is not there; ?ttl= of a put, in seconds
//	GET              /keys           ?prefix=&limit=&after=, a page of registers
//	GET              /owners/KEY     always n1
//	GET, PATCH       /rows/KEY       an object; null removes a field; DELETE /kv/KEY removes all
//	POST             /cas/KEY        {"old":"a","new":"b"}; 409: the value was another
//	POST             /add/KEY        an element of a set; GET, DELETE /items/KEY
//	POST             /append/KEY     an element of a list; the same
//	GET, PUT, DELETE /siblings/KEY   ?version= of the siblings that a put or delete replaces
func (s *Store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	what, escaped, _ := strings.Cut(strings.TrimPrefix(r.URL.EscapedPath(), "/"), "/")
	key, err := url.PathUnescape(escaped)
	if err != nil || key == "" && what != "keys" || strings.Contains(escaped, "/") {
		http.Error(w, "want one part of the path as the key", http.StatusBadRequest)
		return
	}

	body, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	for key, at := range s.expires {
		if time.Now().After(at) {
			delete(s.values, key)
		}
	}

	switch query := r.URL.Query(); what {
	case "keys":
		_, _ = w.Write(mustMarshal(s.listPage(query)))
	case "owners":
		_, _ = io.WriteString(w, `{"owners":["n1"]}`)
	case "rows":
		if row := s.rows[key]; r.Method != http.MethodPatch {
			serveKey(w, r.Method, s.rows, key, nil, mustMarshal)
		} else if err := json.Unmarshal(body, &row); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		} else {
			s.rows[key] = row
		}
	case "kv":
		if r.Method == http.MethodDelete {
			delete(s.rows, key)
		}
		if ttl, err := time.ParseDuration(query.Get("ttl") + "s"); err == nil {
			s.expires[key] = time.Now().Add(ttl)
		} else if r.Method == http.MethodPut {
			delete(s.expires, key)
		}
		serveKey(
			w,
			r.Method,
			s.values,
			key,
			func() string { return string(body) },
			func(v string) []byte { return []byte(v) },
		)
	case "cas":
		var swap struct{ Old, New string }
		if err := json.Unmarshal(body, &swap); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		} else if v, exists := s.values[key]; !exists || v != swap.Old {
			w.WriteHeader(http.StatusConflict)
		} else {
			s.values[key] = swap.New
		}
	case "add", "append":
		if what == "append" || !slices.Contains(s.items[key], string(body)) {
			s.items[key] = append(s.items[key], string(body))
		}
	case "items":
		serveKey(w, r.Method, s.items, key, nil, mustMarshal)
	case "siblings":
		now := s.siblings[key]
		replaced, _ := strconv.Atoi(r.URL.Query().Get("version"))
		if replaced == now.Version {
			now.Values = nil
		}
		serveKey(w, r.Method, s.siblings, key, func() siblings {
			return siblings{append(slices.Clone(now.Values), string(body)), now.Version + 1}
		}, mustMarshal)
	default:
		http.NotFound(w, r)
	}
}

func (s *Store) listPage(query url.Values) map[string]any {
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(s.values)), func(key string) bool {
		return !strings.HasPrefix(key, query.Get("prefix")) || key <= query.Get("after")
	})
	if limit, _ := strconv.Atoi(query.Get("limit")); limit > 0 && limit < len(keys) {
		return map[string]any{"keys": keys[:limit], "next": keys[limit-1]}
	}
	return map[string]any{"keys": keys}
}

func mustMarshal[V any](v V) []byte {
	text, _ := json.Marshal(v) // strings and numbers always encode
	return text
}

// serveKey handles GET, PUT and DELETE.
func serveKey[V any](
	w http.ResponseWriter, method string, all map[string]V, key string, put func() V, show func(V) []byte,
) {
	v, exists := all[key]
	switch {
	case method == http.MethodPut && put != nil:
		all[key] = put()
	case !exists:
		w.WriteHeader(http.StatusNotFound)
	case method == http.MethodDelete:
		delete(all, key)
	default:
		_, _ = w.Write(show(v)) // the client may have disconnected
	}
}
