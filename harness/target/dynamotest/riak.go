package dynamotest

import (
	"cmp"
	"crypto/sha1"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"cartwheel/harness"
)

const (
	clockHeader   = "X-Riak-Vclock"
	deletedHeader = "X-Riak-Deleted"
	multipart     = "multipart/mixed"
	bodyMax       = 1 << 20
	// how long a request may take that does not say so itself
	defaultTimeout = time.Minute
)

// Riak returns a node that speaks Riak's protocol.
func (s *Store) Riak(n harness.NodeID) http.Handler {
	mux := http.NewServeMux()
	keyed := func(w http.ResponseWriter, r *http.Request) { s.keyed(n, w, r) }
	for _, prefix := range []string{"/buckets/{bucket}", "/types/{type}/buckets/{bucket}"} {
		mux.HandleFunc(prefix+"/keys/{key}", keyed)
		mux.HandleFunc("GET "+prefix+"/keys", s.listed)
		mux.HandleFunc("GET "+prefix+"/props", properties)
	}
	mux.HandleFunc("GET /ping", func(w http.ResponseWriter, _ *http.Request) {
		say(w, http.StatusOK, "text/html", "OK")
	})
	return s.starting(n, mux)
}

func say(w http.ResponseWriter, status int, kind, text string) {
	w.Header().Set("Content-Type", kind)
	if status < http.StatusMultipleChoices && kind != "text/html" || status == http.StatusNoContent {
		w.Header().Set("Vary", "Accept-Encoding")
	}
	w.WriteHeader(status)
	_, _ = io.WriteString(w, text) // a client that has gone is no error of a store
}

// typeOf returns the bucket type of a request. Only two exist.
func typeOf(w http.ResponseWriter, r *http.Request) (string, bool) {
	kind := cmp.Or(r.PathValue("type"), "default")
	if kind != "default" && kind != "siblings" {
		say(w, http.StatusNotFound, "text/plain", "Unknown bucket type: "+kind)
		return "", false
	}
	return kind, true
}

func properties(w http.ResponseWriter, r *http.Request) {
	if kind, ok := typeOf(w, r); ok {
		text, _ := json.Marshal(map[string]any{"props": map[string]any{
			"name": r.PathValue("bucket"), "allow_mult": kind != "default", "n_val": copies,
			"r": "quorum", "w": "quorum", "pr": 0, "pw": 0, "notfound_ok": true, "dvv_enabled": true,
		}}) // always possible
		say(w, http.StatusOK, "application/json", string(text))
	}
}

func (s *Store) listed(w http.ResponseWriter, r *http.Request) {
	if kind, ok := typeOf(w, r); ok {
		keys := s.Keys(kind + "/" + r.PathValue("bucket") + "/")
		text, _ := json.Marshal(map[string][]string{"keys": keys}) // always possible
		say(w, http.StatusOK, "application/json", string(text))
	}
}

// demanded reads the query of a request. It is wrong if it asks for more copies than there are.
func demanded(q url.Values, d demand, names ...string) (_ demand, ok bool) {
	for _, name := range names {
		n := copies + 1
		switch text := q.Get(name); text {
		case "", "default":
			continue
		case "one":
			n = 1
		case "quorum":
			n = quorum
		case "all":
			n = copies
		default:
			if i, err := strconv.Atoi(text); err == nil && i >= 0 {
				n = i
			}
		}
		if n > copies {
			return d, false
		}
		if strings.HasPrefix(name, "p") {
			d.primary = n
		} else {
			d.quorum = n
		}
	}
	if ms, err := strconv.Atoi(q.Get("timeout")); err == nil && ms > 0 {
		d.limit = time.Duration(ms) * time.Millisecond
	}
	return d, true
}

// keyed serves all requests about one key.
func (s *Store) keyed(n harness.NodeID, w http.ResponseWriter, r *http.Request) {
	kind, ok := typeOf(w, r)
	if !ok {
		return
	}
	d := demand{
		key: kind + "/" + r.PathValue("bucket") + "/" + r.PathValue("key"),
		one: kind == "default", quorum: quorum, limit: defaultTimeout,
	}
	names := map[string][]string{
		http.MethodGet: {"r", "pr"}, http.MethodPut: {"w", "pw"}, http.MethodDelete: {"w", "pw"},
	}[r.Method]
	if d, ok = demanded(r.URL.Query(), d, names...); !ok {
		say(w, http.StatusBadRequest, "text/plain", fmt.Sprintf(
			"Specified w/dw/pw/node_confirms values invalid for bucket n value of %d\n", copies))
		return
	}
	context, err := parseClock(r.Header.Get(clockHeader))
	if err != nil && r.Method != http.MethodGet {
		say(w, http.StatusInternalServerError, "text/html", "<html>a stack trace</html>")
		return
	}
	switch r.Method {
	case http.MethodGet:
		o, err := s.get(r.Context(), n, d)
		s.show(w, r, o, err)
	case http.MethodPut:
		s.accept(n, w, r, d, context)
	case http.MethodDelete:
		if r.Header.Get(clockHeader) == "" { // it deletes what there is
			o, err := s.get(r.Context(), n, d)
			if err != nil {
				s.show(w, r, o, err)
				return
			}
			context = o.clock
		}
		v := value{kind: "application/octet-stream", deleted: true}
		if _, err := s.put(r.Context(), n, d, v, context); err != nil {
			s.show(w, r, object{}, err)
			return
		}
		say(w, http.StatusNoContent, "text/html", "")
	default:
		say(w, http.StatusMethodNotAllowed, "text/html", "")
	}
}

// accept stores the body of a put.
func (s *Store) accept(n harness.NodeID, w http.ResponseWriter, r *http.Request, d demand,
	context clock,
) {
	kind := r.Header.Get("Content-Type")
	if kind == "" {
		say(w, http.StatusBadRequest, "text/plain", "Missing Content-Type request header")
		return
	}
	if r.Header.Get("If-None-Match") == "*" {
		if o, err := s.get(r.Context(), n, d); err == nil && !o.gone() {
			say(w, http.StatusPreconditionFailed, "text/html", "<html>Precondition Failed</html>")
			return
		}
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, bodyMax))
	if err != nil {
		return // the client has gone
	}
	o, err := s.put(r.Context(), n, d, value{kind: kind, body: body}, context)
	switch {
	case err != nil || r.URL.Query().Get("returnbody") == "true":
		s.show(w, r, o, err)
	default:
		say(w, http.StatusNoContent, kind, "")
	}
}

// show answers with an object, or says why there is none.
func (s *Store) show(w http.ResponseWriter, r *http.Request, o object, err error) {
	if errors.Is(err, errNone) {
		say(w, http.StatusNotFound, "text/plain", "not found\n")
		return
	} else if err != nil {
		say(w, http.StatusServiceUnavailable, "text/plain", err.Error()+"\n")
		return
	}
	h, context := w.Header(), o.clock
	if left := len(o.values) - 1; left > 0 {
		switch s.o.Mistake {
		case ShortContext:
			context = context.with(nil)
			context[o.values[left].dot.actor] = o.values[left].dot.n - 1
		case WideContext:
			o.values = o.values[:left]
		}
	}
	h.Set(clockHeader, context.token())
	if o.gone() && r.Method == http.MethodPut {
		say(w, http.StatusNoContent, "application/octet-stream", "")
		return
	}
	if o.gone() {
		h.Set(deletedHeader, "true")
		say(w, http.StatusNotFound, "text/plain", "not found\n")
		return
	}
	last := slices.MaxFunc(o.values, func(a, b value) int { return a.modified.Compare(b.modified) })
	h.Set("Last-Modified", last.modified.UTC().Format(http.TimeFormat))
	if len(o.values) > 1 {
		showSiblings(w, r, o)
		return
	}
	v := o.values[0]
	if !accepts(r, v.kind) {
		h.Del(clockHeader)
		say(w, http.StatusNotAcceptable, "text/html", "<html>Not Acceptable</html>")
		return
	}
	h.Set("ETag", strconv.Quote(v.tag))
	h.Set("Link", up(r))
	status := http.StatusOK
	if r.Method == http.MethodPut && len(v.body) == 0 {
		status = http.StatusNoContent
	}
	say(w, status, v.kind, string(v.body))
}

// up is the link to the key's bucket.
func up(r *http.Request) string {
	return fmt.Sprintf("</buckets/%s>; rel=\"up\"", url.PathEscape(r.PathValue("bucket")))
}

// showSiblings answers with all values, or with their names.
func showSiblings(w http.ResponseWriter, r *http.Request, o object) {
	h := w.Header()
	h.Set("Vary", "Accept-Encoding")
	if r.Method == http.MethodGet {
		h.Set("Vary", "Accept, Accept-Encoding")
	}
	sum := sha1.Sum([]byte(o.clock.token()))
	tag := base64.RawURLEncoding.EncodeToString(sum[:])
	h.Set("ETag", strconv.Quote(tag))
	var b strings.Builder
	if r.Header.Get("Accept") == "" || !accepts(r, multipart) {
		b.WriteString("Siblings:\n")
		for _, v := range o.values {
			b.WriteString(v.tag + "\n")
		}
		say(w, http.StatusMultipleChoices, "text/plain", b.String())
		return
	}
	for _, v := range o.values {
		fmt.Fprintf(&b, "\r\n--%s\r\nContent-Type: %s\r\nLink: %s\r\nEtag: %s\r\nLast-Modified: %s\r\n",
			tag, v.kind, up(r), v.tag, v.modified.UTC().Format(http.TimeFormat))
		if v.deleted {
			b.WriteString(deletedHeader + ": true\r\n")
		}
		fmt.Fprintf(&b, "\r\n%s", v.body)
	}
	fmt.Fprintf(&b, "\r\n--%s--\r\n", tag)
	say(w, http.StatusMultipleChoices, multipart+"; boundary="+tag, b.String())
}

// accepts reports whether a client wants answers of a kind. Quality values are not compared.
func accepts(r *http.Request, kind string) bool {
	list := r.Header.Get("Accept")
	if list == "" {
		return true
	}
	kind, _, _ = mime.ParseMediaType(kind)
	return slices.ContainsFunc(strings.Split(list, ","), func(part string) bool {
		wanted, _, err := mime.ParseMediaType(part)
		return err == nil && (wanted == kind || wanted == "*/*")
	})
}
