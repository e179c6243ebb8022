package s3client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/target/client/login"
)

const (
	defaultBucket = "cartwheel"
	defaultRegion = "us-east-1"
	maxObjectSize = 64 << 20 // bytes that a get reads; no workload has values of this size
)

// Options configure a client. Address is required.
type Options struct {
	Address string // host:port
	Bucket  string // default "cartwheel"
	Region  string // default "us-east-1"
	// The user is the access key ID, and the password is the secret key. Without a user, requests
	// are not signed.
	Login login.Login
}

// A Client is a [harness.Doer] for one node. It connects with its first request.
type Client struct {
	api        *s3.Client
	connection requestSender
	bucket     *string
}

// New returns a client.
func New(o Options) *Client {
	conn := requestSender{login.NoRedirectClient(o.Login.Transport())}
	config := s3.Options{
		BaseEndpoint: new("http://" + o.Address), // the transport adds TLS
		UsePathStyle: true,
		Region:       cmp.Or(o.Region, defaultRegion),
		HTTPClient:   conn,
		Retryer:      aws.NopRetryer{},
		// Many stores lack the checksums that the SDK would add.
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired,
		ResponseChecksumValidation: aws.ResponseChecksumValidationWhenRequired,
	}

	if l := o.Login; l.User != "" {
		key := aws.Credentials{AccessKeyID: l.User, SecretAccessKey: l.Password, SessionToken: l.Token}
		config.Credentials = aws.CredentialsProviderFunc(
			func(context.Context) (aws.Credentials, error) { return key, nil })
	}

	bucket := cmp.Or(o.Bucket, defaultBucket)
	return &Client{api: s3.New(config), connection: conn, bucket: &bucket}
}

// CreateBucket creates the client's bucket, unless the bucket exists.
func (c *Client) CreateBucket(ctx context.Context) error {
	request := &s3.CreateBucketInput{Bucket: c.bucket}
	if region := c.api.Options().Region; region != defaultRegion {
		request.CreateBucketConfiguration = &types.CreateBucketConfiguration{
			LocationConstraint: types.BucketLocationConstraint(region),
		}
	}

	_, err := c.api.CreateBucket(ctx, request)
	if err == nil || hasCode(err, "BucketAlreadyOwnedByYou", "BucketAlreadyExists") {
		return nil
	}

	advice := ""
	if hasCode(err, "AccessDenied") {
		advice = "; set user and password, or name an existing bucket with --set bucket=NAME"
	}
	return fmt.Errorf("create the bucket %s: %w%s", *c.bucket, classifyError(err), advice)
}

// An object is the content of a key, with the ETag that the store gave it.
type object struct{ value, etag string }

// readObject returns nil if the key does not exist. Any other 404, as for a missing bucket, is an
// error.
func (c *Client) readObject(ctx context.Context, key string) (*object, error) {
	answer, err := c.api.GetObject(ctx, &s3.GetObjectInput{Bucket: c.bucket, Key: &key})
	if hasCode(err, "NoSuchKey") {
		return nil, nil
	} else if err != nil {
		return nil, classifyError(err)
	}
	content, err := io.ReadAll(io.LimitReader(answer.Body, maxObjectSize))
	if err := errors.Join(err, answer.Body.Close()); err != nil {
		return nil, err
	}
	return &object{bridge.Text(content), aws.ToString(answer.ETag)}, nil
}

// Get reads an object.
func (c *Client) Get(ctx context.Context, key string, _ harness.ReadOptions) (r harness.Reading, err error) {
	found, err := c.readObject(ctx, key)
	if found != nil {
		r.Siblings = []harness.Sibling{{Value: found.value}}
	}
	return r, err
}

// Put writes an object in one request.
func (c *Client) Put(
	ctx context.Context, key, value string, _ []byte, _ harness.WriteOptions,
) (harness.Reading, error) {
	_, err := c.api.PutObject(ctx, c.putRequest(key, value))
	return harness.Reading{}, classifyError(err)
}

func (c *Client) putRequest(key, value string) *s3.PutObjectInput {
	return &s3.PutObjectInput{Bucket: c.bucket, Key: &key, Body: strings.NewReader(value)}
}

// Delete removes an object.
func (c *Client) Delete(ctx context.Context, key string, _ []byte, _ harness.WriteOptions) (harness.Reading, error) {
	_, err := c.api.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: c.bucket, Key: &key})
	return harness.Reading{}, classifyError(err)
}

// Do runs a scan or a conditional write.
func (c *Client) Do(ctx context.Context, op harness.Op) (r harness.Reading, err error) {
	switch {
	case op.Page != nil:
		r.Listing, err = c.list(ctx, *op.Page)
	case op.F == harness.CAS:
		err = c.compareAndSet(ctx, op)
	case op.F == harness.PutIfAbsent:
		err = c.putIfAbsent(ctx, op)
	default:
		err = harness.NotDone(fmt.Errorf("unsupported function %q", op.F))
	}
	return r, err
}

func (c *Client) list(ctx context.Context, p harness.Page) (*harness.Listing, error) {
	request := &s3.ListObjectsV2Input{
		Bucket: c.bucket, Prefix: &p.Prefix, MaxKeys: new(int32(p.Limit)),
		EncodingType: types.EncodingTypeUrl,
	}
	if p.After != "" {
		request.ContinuationToken = &p.After
	}

	answer, err := c.api.ListObjectsV2(ctx, request)
	if err != nil {
		return nil, classifyError(err)
	}

	page := &harness.Listing{}
	if aws.ToBool(answer.IsTruncated) {
		if page.Next = aws.ToString(answer.NextContinuationToken); page.Next == "" {
			return nil, errors.New("a truncated listing has no continuation token: " +
				"the store may not support ListObjectsV2")
		}
	}

	for _, listed := range answer.Contents {
		key := aws.ToString(listed.Key)
		if answer.EncodingType == types.EncodingTypeUrl {
			if key, err = url.QueryUnescape(key); err != nil {
				return nil, fmt.Errorf("decode a listed key: %w", err)
			}
		}
		page.Keys = append(page.Keys, key)
	}
	return page, nil
}

// Close closes the connection.
func (c *Client) Close() error {
	c.connection.CloseIdleConnections()
	return nil
}
