package dynamotest

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// hasValidSignature reports whether a request has a valid AWS Signature Version 4 for the service
// "k2v". Unlike S3, Garage encodes the path a second time before signing.
func hasValidSignature(r *http.Request, secret string) bool {
	text, ok := strings.CutPrefix(r.Header.Get("Authorization"), "AWS4-HMAC-SHA256 ")
	parts := make(map[string]string)
	for part := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(strings.TrimSpace(part), "=")
		parts[name] = value
	}

	_, scope, _ := strings.Cut(parts["Credential"], "/")
	fields := strings.Split(scope, "/") // date, region, service, "aws4_request"
	if !ok || len(fields) != 4 || fields[2] != "k2v" {
		return false
	}

	lines := []string{r.Method, percentEncode(r.URL.EscapedPath(), "/"), canonicalQuery(r)}
	for name := range strings.SplitSeq(parts["SignedHeaders"], ";") {
		value := r.Header.Get(name)
		switch name {
		case "host":
			value = cmp.Or(r.Host, r.URL.Host)
		case "content-length":
			value = strconv.FormatInt(r.ContentLength, 10)
		}
		lines = append(lines, name+":"+strings.TrimSpace(value))
	}

	lines = append(lines, "", parts["SignedHeaders"], r.Header.Get("X-Amz-Content-Sha256"))
	sum := sha256.Sum256([]byte(strings.Join(lines, "\n")))
	key := []byte("AWS4" + secret)
	for _, part := range fields {
		key = hmacSHA256(key, part)
	}

	want := hmacSHA256(key, strings.Join([]string{
		"AWS4-HMAC-SHA256", r.Header.Get("X-Amz-Date"), scope, hex.EncodeToString(sum[:]),
	}, "\n"))
	return parts["Signature"] == hex.EncodeToString(want)
}

func hmacSHA256(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	_, _ = h.Write([]byte(text)) // never fails
	return h.Sum(nil)
}

// canonicalQuery returns the query string in the sorted form that is signed.
func canonicalQuery(r *http.Request) string {
	var all []string
	for name, values := range r.URL.Query() {
		for _, value := range values {
			all = append(all, percentEncode(name, "")+"="+percentEncode(value, ""))
		}
	}
	slices.Sort(all)
	return strings.Join(all, "&")
}

// percentEncode percent-encodes all bytes except letters, digits, "-_.~" and those in kept.
func percentEncode(text, kept string) string {
	var b strings.Builder
	for _, c := range []byte(text) {
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' ||
			strings.IndexByte("-_.~"+kept, c) >= 0 {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, "%%%02X", c)
		}
	}
	return b.String()
}
