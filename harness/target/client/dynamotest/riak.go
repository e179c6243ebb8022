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
	// the timeout of a request that specifies none
	defaultTimeout = time.Minute
)

// Riak returns the handler of a node for Riak's HTTP API.
func (s *Store) Riak(n harness.NodeID) http.Handler {
	mux := http.NewServeMux()
	serveKey := func(w http.ResponseWriter, r *http.Request) { s.serveKey(n, w, r) }
	for _, prefix := range []string{"/buckets/{bucket}", "/types/{type}/buckets/{bucket}"} {
		mux.HandleFunc(prefix+"/keys/{key}", serveKey)
		mux.HandleFunc("GET "+prefix+"/keys", s.serveKeyList)
		mux.HandleFunc("GET "+prefix+"/props", serveBucketProperties)
	}
	mux.HandleFunc("GET /ping", func(w http.ResponseWriter, _ *http.Request) {
		respond(w, http.StatusOK, "text/html", "OK")
	})
	return s.withStartupPhases(n, mux)
}

func respond(w http.ResponseWriter, status int, kind, text string) {
	w.Header().Set("Content-Type", kind)
	if status < http.StatusMultipleChoices && kind != "text/html" || status == http.StatusNoContent {
		w.Header().Set("Vary", "Accept-Encoding")
	}
	w.WriteHeader(status)
	_, _ = io.WriteString(w, text) // the client may have disconnected
}

// bucketType returns the bucket type of a request. Only two exist.
func bucketType(w http.ResponseWriter, r *http.Request) (string, bool) {
	kind := cmp.Or(r.PathValue("type"), "default")
	if kind != "default" && kind != "siblings" {
		respond(w, http.StatusNotFound, "text/plain", "Unknown bucket type: "+kind)
		return "", false
	}
	return kind, true
}

func serveBucketProperties(w http.ResponseWriter, r *http.Request) {
	if kind, ok := bucketType(w, r); ok {
		text, _ := json.Marshal(map[string]any{"props": map[string]any{
			"name": r.PathValue("bucket"), "allow_mult": kind != "default", "n_val": replicaCount,
			"r": "quorum", "w": "quorum", "pr": 0, "pw": 0, "notfound_ok": true, "dvv_enabled": true,
		}}) // cannot fail
		respond(w, http.StatusOK, "application/json", string(text))
	}
}

func (s *Store) serveKeyList(w http.ResponseWriter, r *http.Request) {
	if kind, ok := bucketType(w, r); ok {
		keys := s.Keys(kind + "/" + r.PathValue("bucket") + "/")
		text, _ := json.Marshal(map[string][]string{"keys": keys}) // cannot fail
		respond(w, http.StatusOK, "application/json", string(text))
	}
}

// parseQuorums reads the quorums and the timeout of a request. It returns false if a quorum
// exceeds the number of replicas.
func parseQuorums(q url.Values, d request, names ...string) (_ request, ok bool) {
	for _, name := range names {
		n := replicaCount + 1
		switch text := q.Get(name); text {
		case "", "default":
			continue
		case "one":
			n = 1
		case "quorum":
			n = quorum
		case "all":
			n = replicaCount
		default:
			if i, err := strconv.Atoi(text); err == nil && i >= 0 {
				n = i
			}
		}

		if n > replicaCount {
			return d, false
		}
		if strings.HasPrefix(name, "p") {
			d.primary = n
		} else {
			d.quorum = n
		}
	}

	if ms, err := strconv.Atoi(q.Get("timeout")); err == nil && ms > 0 {
		d.timeout = time.Duration(ms) * time.Millisecond
	}
	return d, true
}

// serveKey serves all requests for one key.
func (s *Store) serveKey(n harness.NodeID, w http.ResponseWriter, r *http.Request) {
	kind, ok := bucketType(w, r)
	if !ok {
		return
	}

	d := request{
		key:      kind + "/" + r.PathValue("bucket") + "/" + r.PathValue("key"),
		lastWins: kind == "default", quorum: quorum, timeout: defaultTimeout,
	}

	names := map[string][]string{
		http.MethodGet: {"r", "pr"}, http.MethodPut: {"w", "pw"}, http.MethodDelete: {"w", "pw"},
	}[r.Method]
	if d, ok = parseQuorums(r.URL.Query(), d, names...); !ok {
		respond(w, http.StatusBadRequest, "text/plain",
			fmt.Sprintf("Specified w/dw/pw/node_confirms values invalid for bucket n value of %d\n", replicaCount))
		return
	}

	context, err := parseVersionVector(r.Header.Get(clockHeader))
	if err != nil && r.Method != http.MethodGet {
		respond(w, http.StatusInternalServerError, "text/html", "<html>a stack trace</html>")
		return
	}

	switch r.Method {
	case http.MethodGet:
		o, err := s.get(r.Context(), n, d)
		s.sendObject(w, r, o, err)
	case http.MethodPut:
		s.servePut(n, w, r, d, context)
	case http.MethodDelete:
		if r.Header.Get(clockHeader) == "" { // without a context, Riak deletes all siblings
			o, err := s.get(r.Context(), n, d)
			if err != nil {
				s.sendObject(w, r, o, err)
				return
			}
			context = o.clock
		}
		v := sibling{contentType: "application/octet-stream", deleted: true}
		if _, err := s.put(r.Context(), n, d, v, context); err != nil {
			s.sendObject(w, r, object{}, err)
			return
		}
		respond(w, http.StatusNoContent, "text/html", "")
	default:
		respond(w, http.StatusMethodNotAllowed, "text/html", "")
	}
}

// servePut stores the body of a put.
func (s *Store) servePut(n harness.NodeID, w http.ResponseWriter, r *http.Request, d request, context versionVector) {
	kind := r.Header.Get("Content-Type")
	if kind == "" {
		respond(w, http.StatusBadRequest, "text/plain", "Missing Content-Type request header")
		return
	}

	if r.Header.Get("If-None-Match") == "*" {
		if o, err := s.get(r.Context(), n, d); err == nil && !o.allDeleted() {
			respond(w, http.StatusPreconditionFailed, "text/html", "<html>Precondition Failed</html>")
			return
		}
	}

	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, bodyMax))
	if err != nil {
		return // the client disconnected
	}

	o, err := s.put(r.Context(), n, d, sibling{contentType: kind, body: body}, context)
	switch {
	case err != nil || r.URL.Query().Get("returnbody") == "true":
		s.sendObject(w, r, o, err)
	default:
		respond(w, http.StatusNoContent, kind, "")
	}
}

// sendObject responds with an object, or with the error of the request.
func (s *Store) sendObject(w http.ResponseWriter, r *http.Request, o object, err error) {
	if errors.Is(err, errNotFound) {
		respond(w, http.StatusNotFound, "text/plain", "not found\n")
		return
	} else if err != nil {
		respond(w, http.StatusServiceUnavailable, "text/plain", err.Error()+"\n")
		return
	}

	h, context := w.Header(), o.clock
	if left := len(o.values) - 1; left > 0 {
		switch s.o.Mistake {
		case ShortContext:
			context = context.merge(nil)
			context[o.values[left].dot.actor] = o.values[left].dot.n - 1
		case WideContext:
			o.values = o.values[:left]
		}
	}

	h.Set(clockHeader, context.encodeToken())
	if o.allDeleted() && r.Method == http.MethodPut {
		respond(w, http.StatusNoContent, "application/octet-stream", "")
		return
	}
	if o.allDeleted() {
		h.Set(deletedHeader, "true")
		respond(w, http.StatusNotFound, "text/plain", "not found\n")
		return
	}

	last := slices.MaxFunc(o.values, func(a, b sibling) int { return a.modified.Compare(b.modified) })
	h.Set("Last-Modified", last.modified.UTC().Format(http.TimeFormat))
	if len(o.values) > 1 {
		sendSiblings(w, r, o)
		return
	}

	v := o.values[0]
	if !acceptsMediaType(r, v.contentType) {
		h.Del(clockHeader)
		respond(w, http.StatusNotAcceptable, "text/html", "<html>Not Acceptable</html>")
		return
	}

	h.Set("ETag", strconv.Quote(v.tag))
	h.Set("Link", bucketLink(r))
	status := http.StatusOK
	if r.Method == http.MethodPut && len(v.body) == 0 {
		status = http.StatusNoContent
	}
	respond(w, status, v.contentType, string(v.body))
}

// bucketLink returns the Link header that points to the key's bucket.
func bucketLink(r *http.Request) string {
	return fmt.Sprintf("</buckets/%s>; rel=\"up\"", url.PathEscape(r.PathValue("bucket")))
}

// sendSiblings responds with all siblings, or only their tags if the client does not accept
// multipart.
func sendSiblings(w http.ResponseWriter, r *http.Request, o object) {
	h := w.Header()
	h.Set("Vary", "Accept-Encoding")
	if r.Method == http.MethodGet {
		h.Set("Vary", "Accept, Accept-Encoding")
	}

	sum := sha1.Sum([]byte(o.clock.encodeToken()))
	tag := base64.RawURLEncoding.EncodeToString(sum[:])
	h.Set("ETag", strconv.Quote(tag))
	var b strings.Builder
	if r.Header.Get("Accept") == "" || !acceptsMediaType(r, multipart) {
		b.WriteString("Siblings:\n")
		for _, s := range o.values {
			b.WriteString(s.tag + "\n")
		}
		respond(w, http.StatusMultipleChoices, "text/plain", b.String())
		return
	}

	for _, s := range o.values {
		fmt.Fprintf(&b, "\r\n--%s\r\nContent-Type: %s\r\nLink: %s\r\nEtag: %s\r\nLast-Modified: %s\r\n",
			tag, s.contentType, bucketLink(r), s.tag, s.modified.UTC().Format(http.TimeFormat))
		if s.deleted {
			b.WriteString(deletedHeader + ": true\r\n")
		}
		fmt.Fprintf(&b, "\r\n%s", s.body)
	}

	fmt.Fprintf(&b, "\r\n--%s--\r\n", tag)
	respond(w, http.StatusMultipleChoices, multipart+"; boundary="+tag, b.String())
}

// acceptsMediaType reports whether the Accept header allows a media type. It ignores quality
// values.
func acceptsMediaType(r *http.Request, kind string) bool {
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
