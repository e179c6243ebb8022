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
		s.serveK2VItem(n, w, r)
	})
	return mux
}

// sendK2VError answers with an error of K2V.
func sendK2VError(w http.ResponseWriter, status int, code, message string) {
	text, _ := json.Marshal(map[string]string{"code": code, "message": message}) // cannot fail
	respond(w, status, "application/json", string(text))
}

func (s *Store) serveK2VItem(n harness.NodeID, w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, bodyMax))
	if err != nil {
		return // the client disconnected
	}

	sum := sha256.Sum256(body)
	sort := r.URL.Query().Get("sort_key")
	switch {
	case !hasValidSignature(r, s.o.Secret):
		sendK2VError(w, http.StatusForbidden, "AccessDenied", "Forbidden: Invalid signature")
		return
	case r.Header.Get("X-Amz-Content-Sha256") != hex.EncodeToString(sum[:]):
		sendK2VError(w, http.StatusBadRequest, "InvalidDigest", "Invalid digest")
		return
	case r.PathValue("bucket") != "cartwheel":
		sendK2VError(w, http.StatusNotFound, "NoSuchBucket", "Bucket not found: "+r.PathValue("bucket"))
		return
	case sort == "":
		sendK2VError(w, http.StatusBadRequest, "InvalidRequest", "Bad request: no sort_key")
		return
	}

	context, err := parseVersionVector(r.Header.Get(tokenHeader))
	if err != nil || r.Method == http.MethodDelete && len(context) == 0 {
		sendK2VError(w, http.StatusBadRequest, "CausalityToken", "Invalid causality token")
		return
	}

	d := request{
		key:    k2vPrefix + url.PathEscape(r.PathValue("partition")) + "/" + sort,
		quorum: quorum, primary: quorum, timeout: defaultTimeout,
	}

	switch r.Method {
	case http.MethodGet:
		o, err := s.get(r.Context(), n, d)
		sendK2VItem(w, r, o, err)
		return
	case http.MethodPut:
		_, err = s.put(r.Context(), n, d, sibling{body: body}, context)
	case http.MethodDelete:
		_, err = s.put(r.Context(), n, d, sibling{deleted: true}, context)
	default:
		sendK2VError(w, http.StatusBadRequest, "InvalidRequest", "Bad request: "+r.Method)
		return
	}
	if err != nil {
		sendK2VError(w, http.StatusServiceUnavailable, "ServiceUnavailable", err.Error())
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// sendK2VItem responds with the distinct values of an item.
func sendK2VItem(w http.ResponseWriter, r *http.Request, o object, err error) {
	switch {
	case errors.Is(err, errNotFound):
		sendK2VError(w, http.StatusNotFound, "NoSuchKey", "Key not found")
		return
	case err != nil:
		sendK2VError(w, http.StatusServiceUnavailable, "ServiceUnavailable", err.Error())
		return
	case !acceptsMediaType(r, "application/json"):
		sendK2VError(w, http.StatusNotAcceptable, "NotAcceptable", "only application/json")
		return
	}

	all := []*string{}
	for _, s := range o.values {
		text := base64.StdEncoding.EncodeToString(s.body)
		same := func(other *string) bool {
			return s.deleted && other == nil || !s.deleted && other != nil && *other == text
		}
		switch {
		case slices.ContainsFunc(all, same):
		case s.deleted:
			all = append(all, nil)
		default:
			all = append(all, &text)
		}
	}

	text, _ := json.Marshal(all) // cannot fail
	w.Header().Set(tokenHeader, o.clock.encodeToken())
	respond(w, http.StatusOK, "application/json", string(text))
}
