package dynamotest

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"

	"cartwheel/harness"
)

const (
	k2vPrefix   = "k2v/" // of all keys
	tokenHeader = "X-Garage-Causality-Token"
)

// K2V returns the handler of a node for Garage's K2V API. Only a key's owners count toward its
// quorums.
func (s *Store) K2V(n harness.NodeID) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/{bucket}/{partition}", func(w http.ResponseWriter, r *http.Request) {
		s.item(n, w, r)
	})
	return mux
}

// deny answers with an error of K2V.
func deny(w http.ResponseWriter, status int, code, message string) {
	text, _ := json.Marshal(map[string]string{"code": code, "message": message}) // cannot fail
	respond(w, status, "application/json", string(text))
}

func (s *Store) item(n harness.NodeID, w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, bodyMax))
	if err != nil {
		return // the client disconnected
	}
	sum := sha256.Sum256(body)
	sort := r.URL.Query().Get("sort_key")
	switch {
	case !signed(r, s.o.Secret):
		deny(w, http.StatusForbidden, "AccessDenied", "Forbidden: Invalid signature")
		return
	case r.Header.Get("X-Amz-Content-Sha256") != hex.EncodeToString(sum[:]):
		deny(w, http.StatusBadRequest, "InvalidDigest", "Invalid digest")
		return
	case r.PathValue("bucket") != "cartwheel":
		deny(w, http.StatusNotFound, "NoSuchBucket", "Bucket not found: "+r.PathValue("bucket"))
		return
	case sort == "":
		deny(w, http.StatusBadRequest, "InvalidRequest", "Bad request: no sort_key")
		return
	}
	context, err := parseClock(r.Header.Get(tokenHeader))
	if err != nil || r.Method == http.MethodDelete && len(context) == 0 {
		deny(w, http.StatusBadRequest, "CausalityToken", "Invalid causality token")
		return
	}
	d := request{
		key:    k2vPrefix + url.PathEscape(r.PathValue("partition")) + "/" + sort,
		quorum: quorum, primary: quorum, limit: defaultTimeout,
	}
	switch r.Method {
	case http.MethodGet:
		o, err := s.get(r.Context(), n, d)
		showItem(w, r, o, err)
		return
	case http.MethodPut:
		_, err = s.put(r.Context(), n, d, value{body: body}, context)
	case http.MethodDelete:
		_, err = s.put(r.Context(), n, d, value{deleted: true}, context)
	default:
		deny(w, http.StatusBadRequest, "InvalidRequest", "Bad request: "+r.Method)
		return
	}
	if err != nil {
		deny(w, http.StatusServiceUnavailable, "ServiceUnavailable", err.Error())
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// showItem responds with the distinct values of an item.
func showItem(w http.ResponseWriter, r *http.Request, o object, err error) {
	switch {
	case errors.Is(err, errNone):
		deny(w, http.StatusNotFound, "NoSuchKey", "Key not found")
		return
	case err != nil:
		deny(w, http.StatusServiceUnavailable, "ServiceUnavailable", err.Error())
		return
	case !accepts(r, "application/json"):
		deny(w, http.StatusNotAcceptable, "NotAcceptable", "only application/json")
		return
	}
	all := []*string{}
	for _, v := range o.values {
		text := base64.StdEncoding.EncodeToString(v.body)
		same := func(other *string) bool {
			return v.deleted && other == nil || !v.deleted && other != nil && *other == text
		}
		switch {
		case slices.ContainsFunc(all, same):
		case v.deleted:
			all = append(all, nil)
		default:
			all = append(all, &text)
		}
	}
	text, _ := json.Marshal(all) // cannot fail
	w.Header().Set(tokenHeader, o.clock.token())
	respond(w, http.StatusOK, "application/json", string(text))
}
