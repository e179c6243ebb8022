package k2v

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"cartwheel/harness"
	"cartwheel/harness/target/client/login"
)

// The bucket that must exist in Garage, and the default access key, which must be able to read and
// write it.
const (
	Bucket = "cartwheel"
	Key    = "GKca27eee1ca27eee1ca27eee1"
	Secret = "ca27eee1ca27eee1ca27eee1ca27eee1ca27eee1ca27eee1ca27eee1ca27eee1"
)

const tokenHeader = "X-Garage-Causality-Token"

// Options configure a client. Address and Region are required.
type Options struct {
	Address   string            // host:port
	Region    string            // s3_region in the configuration of Garage
	Transport http.RoundTripper // default: one dedicated connection
	// Login has the access key as user and password; default: [Key] and [Secret].
	Login login.Login
}

// Abilities returns the functions that clients support. It declares duplicates, because the K2V
// specification lets Garage store a write twice after a network error.
func Abilities() harness.Abilities {
	return harness.Abilities{
		Can: []string{harness.Get, harness.Put, harness.Delete}, Contexts: true,
		MayApplyTwice: true,
	}
}

// New returns a client of a node. It connects with the first request.
func New(o Options) harness.Client {
	key := aws.Credentials{AccessKeyID: Key, SecretAccessKey: Secret}
	if o.Login.User != "" {
		key = aws.Credentials{AccessKeyID: o.Login.User, SecretAccessKey: o.Login.Password}
	}
	signed := func(*http.Request, string) error { return nil } // see [client.newSignedRequest]
	o.Transport = o.Login.HTTP(o.Transport, login.Scheme{Add: signed})
	return &client{
		http: login.NoRedirectClient(o.Transport), bucketURL: "http://" + o.Address + "/" + Bucket,
		region: o.Region, signer: v4.NewSigner(), key: key,
	}
}

type client struct {
	http      *http.Client
	bucketURL string // the bucket's URL
	region    string
	signer    *v4.Signer
	key       aws.Credentials
}

func (c *client) Get(ctx context.Context, key string, _ harness.ReadOptions) (r harness.Reading, err error) {
	h, err := c.call(ctx, http.MethodGet, key, "", nil)
	if err != nil || h.status == http.StatusNotFound {
		return r, err
	}

	var values []*[]byte // null for a tombstone
	if err := json.Unmarshal(h.body, &values); err != nil {
		return r, fmt.Errorf("siblings: %w", err)
	}

	for _, v := range values {
		if v == nil {
			r.Siblings = append(r.Siblings, harness.Sibling{Tombstone: true})
		} else {
			r.Siblings = append(r.Siblings, harness.Sibling{Value: string(*v)})
		}
	}

	r.Token = []byte(h.header.Get(tokenHeader))
	return r, nil
}

func (c *client) Put(
	ctx context.Context, key, value string, token []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	_, err := c.call(ctx, http.MethodPut, key, value, token)
	return harness.Reading{}, err
}

func (c *client) Delete(
	ctx context.Context, key string, token []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	if len(token) == 0 {
		return harness.Reading{}, harness.NotDone(errors.New("a delete needs a context"))
	}
	_, err := c.call(ctx, http.MethodDelete, key, "", token)
	return harness.Reading{}, err
}

func (c *client) Close() error {
	c.http.CloseIdleConnections()
	return nil
}

// responseBytesMax limits the size of an answer. No workload has values of this size.
const responseBytesMax = 64 << 20

type httpResponse struct {
	status int
	header http.Header
	body   []byte
}

// newSignedRequest makes a signed request. Each key is a partition with one item.
func (c *client) newSignedRequest(ctx context.Context, method, key, value string, token []byte) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, method,
		c.bucketURL+"/"+url.PathEscape(key)+"?sort_key=value", strings.NewReader(value))
	if err != nil {
		return nil, err
	}
	if value == "" {
		r.Body = http.NoBody
	}

	sum := sha256.Sum256([]byte(value))
	digest := hex.EncodeToString(sum[:])
	r.Header.Set("Accept", "application/json")
	r.Header.Set("X-Amz-Content-Sha256", digest)
	if len(token) > 0 {
		r.Header.Set(tokenHeader, string(token))
	}
	return r, c.signer.SignHTTP(ctx, c.key, r, digest, "k2v", c.region, time.Now())
}

// call sends a request, and returns an error unless it succeeded. For a get, a missing key counts
// as success.
func (c *client) call(ctx context.Context, method, key, value string, token []byte) (h httpResponse, err error) {
	connected := false
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected = true },
	})
	r, err := c.newSignedRequest(ctx, method, key, value, token)
	if err != nil {
		return h, harness.NotDone(err)
	}

	response, err := c.http.Do(r)
	if err != nil && !connected {
		return h, harness.NotDone(err)
	} else if err != nil {
		return h, err
	}

	body, err := io.ReadAll(io.LimitReader(response.Body, responseBytesMax))
	if err = errors.Join(err, response.Body.Close()); err != nil {
		return h, err
	}

	h = httpResponse{response.StatusCode, response.Header, body}
	if h.status == http.StatusOK || h.status == http.StatusNoContent {
		return h, nil
	}

	var problem struct{ Code, Message string }
	if json.Unmarshal(body, &problem) != nil {
		problem.Message = string(body[:min(len(body), quotedBodyBytesMax)])
	}
	if method == http.MethodGet && problem.Code == "NoSuchKey" {
		return h, nil
	}

	err = fmt.Errorf("status %d: %s %s", h.status, problem.Code, problem.Message)
	if slices.Contains(refusalCodes, problem.Code) {
		err = harness.NotDone(err)
	}
	return h, err
}

// refusalCodes are the errors with which Garage rejects a request before it asks any replica to write
// (src/api/k2v/error.rs and src/api/common/common_error.rs of Garage).
var refusalCodes = []string{
	"AccessDenied", "AuthorizationHeaderMalformed", "CausalityToken", "InvalidDigest", "NoSuchBucket",
}

// quotedBodyBytesMax limits how many bytes of a response that is not a K2V error are quoted.
const quotedBodyBytesMax = 200
