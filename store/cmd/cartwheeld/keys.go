package main

import (
	"bytes"
	"encoding/base64"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"cartwheel/store"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// keysPath is followed by a key, with percent-escapes. Slashes are part of the key.
const keysPath = "/v1/keys/"

const (
	contextHeader      = "Cartwheel-Context"  // in base64, as cartwheelctl prints it
	siblingCountHeader = "Cartwheel-Siblings" // how many values the key has
	// valueContentType is the content type of every value. The store keeps no types, and browsers
	// do not execute this one.
	valueContentType = "application/octet-stream"
)

// serveKey gets, puts or deletes the key in the path.
func (a *httpAPI) serveKey(w http.ResponseWriter, r *http.Request, body []byte) error {
	if !slices.Contains([]string{"GET", "HEAD", "PUT", "DELETE"}, r.Method) {
		return methodNotAllowed(w, "GET, HEAD, PUT, DELETE")
	}

	key := store.Key(strings.TrimPrefix(r.URL.Path, keysPath))
	read, write, err := parseKeyOptions(r, a.replicaCount(key))
	if err != nil {
		return err
	}

	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		reply, err := a.get(r.Context(), rpc.GetRequest(key, read))
		if err != nil {
			return err
		}
		return sendValues(w, r, reply)
	}

	seen, err := parseCausalContext(r)
	if err != nil {
		return err
	}

	if r.Method == http.MethodDelete && len(seen) == 0 { // delete what a get shows now
		reply, err := a.get(r.Context(), rpc.GetRequest(key, read))
		if err != nil {
			return err
		}
		if len(liveVersions(reply.GetVersions())) == 0 {
			return sendValues(w, r, reply)
		}
		seen = reply.GetContext()
	}

	change := store.Write{Key: key, Value: body, Context: seen, Options: write}
	var reply *storepb.PutReply
	if r.Method == http.MethodPut {
		reply, err = a.put(r.Context(), rpc.PutRequest(change))
	} else {
		reply, err = a.delete(r.Context(), rpc.DeleteRequest(change))
	}
	if err != nil {
		return err
	}

	left := liveVersions(reply.GetVersions())
	w.Header().Set(siblingCountHeader, strconv.Itoa(len(left)))

	// The context covers all siblings. If the client has not seen one of them, its next write
	// would replace that one unread.
	unseen := func(v *storepb.Version) bool {
		return r.Method != http.MethodPut || !v.GetValueElided() && !bytes.Equal(v.GetValue(), body)
	}
	if !slices.ContainsFunc(left, unseen) {
		setContextHeader(w, reply.GetContext())
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// parseCausalContext returns the context of a put or delete.
func parseCausalContext(r *http.Request) (store.Context, error) {
	given := r.Header.Values(contextHeader)
	if len(given) == 0 {
		return nil, nil
	}
	seen, err := decodeBase64(given[0])
	// An empty header may be a client's bug, which must not delete every value.
	if err != nil || len(given) > 1 || len(seen) == 0 && r.Method == http.MethodDelete {
		return nil, httpErrorf(http.StatusBadRequest, "%s: want one header, with the value from an earlier response",
			contextHeader)
	}
	return seen, nil
}

func setContextHeader(w http.ResponseWriter, c store.Context) {
	if len(c) > 0 {
		w.Header().Set(contextHeader, base64.RawURLEncoding.EncodeToString(c))
	}
}

// liveVersions returns the versions that are not tombstones.
func liveVersions(versions []*storepb.Version) []*storepb.Version {
	return slices.DeleteFunc(slices.Clone(versions), (*storepb.Version).GetTombstone)
}

// sendValues answers a get: 404 without a value, 200 with one, and 300 with siblings.
func sendValues(w http.ResponseWriter, r *http.Request, reply *storepb.GetReply) error {
	live := liveVersions(reply.GetVersions())
	setContextHeader(w, reply.GetContext())
	w.Header().Set(siblingCountHeader, strconv.Itoa(len(live)))
	switch accept := r.Header.Get("Accept"); {
	case len(live) == 0:
		return sendJSON(w, http.StatusNotFound, status.New(codes.NotFound, "the key has no value").Proto())
	case len(live) == 1:
		sendResponse(w, http.StatusOK, valueContentType, live[0].GetValue())
		return nil
	case strings.Contains(accept, "application/json") && !strings.Contains(accept, "multipart/"):
		return sendJSON(w, http.StatusMultipleChoices, &storepb.GetReply{Versions: live, Context: reply.GetContext()})
	}

	parts := multipart.NewWriter(w) // its boundary is random, so no value can contain it
	w.Header().Set("Content-Type", "multipart/mixed; boundary="+parts.Boundary())
	w.WriteHeader(http.StatusMultipleChoices)
	for _, v := range live {
		if part, err := parts.CreatePart(textproto.MIMEHeader{"Content-Type": {valueContentType}}); err == nil {
			_, _ = part.Write(v.GetValue()) // fails only if the client is gone
		}
	}

	_ = parts.Close()
	return nil
}
