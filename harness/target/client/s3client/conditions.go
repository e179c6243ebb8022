package s3client

import (
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"strings"

	"cartwheel/harness"
)

// compareAndSet writes op.Value if the object has the value op.Element. It always sends a
// conditional write first, so that the store evaluates the condition, even a condition that cannot
// hold.
//
// The ETag of an object is usually the MD5 of its content, so the first request expects that ETag.
// Encrypted objects and some stores have other ETags. After a refusal the client therefore reads
// the object, and sends the real ETag if the object has the expected value under another ETag.
func (c *Client) compareAndSet(ctx context.Context, op harness.Op) error {
	sum := fmt.Sprintf("%x", md5.Sum([]byte(op.Element)))
	if err := c.putIfMatch(ctx, op, `"`+sum+`"`); !errors.Is(err, harness.ErrOtherValue) {
		return err
	}

	current, err := c.readObject(ctx, op.Key)
	switch {
	case err != nil:
		return harness.NotDone(err)
	case current == nil || current.value != op.Element || strings.Trim(current.etag, `"`) == sum:
		return harness.ErrOtherValue
	case current.etag == "":
		return harness.NotDone(errors.New("the object has no ETag"))
	}
	return c.putIfMatch(ctx, op, current.etag)
}

func (c *Client) putIfMatch(ctx context.Context, op harness.Op, etag string) error {
	request := c.putRequest(op.Key, op.Value)
	request.IfMatch = &etag
	_, err := c.api.PutObject(ctx, request)
	if hasCode(err, "NoSuchKey") {
		return harness.ErrOtherValue
	}
	return classifyConditionalError(err, IfMatchSetting)
}

func (c *Client) putIfAbsent(ctx context.Context, op harness.Op) error {
	request := c.putRequest(op.Key, op.Value)
	request.IfNoneMatch = new("*")
	_, err := c.api.PutObject(ctx, request)
	return classifyConditionalError(err, IfNoneMatchSetting)
}

// The settings that turn conditional writes off, for stores that lack them.
const (
	IfMatchSetting     = "if-match"
	IfNoneMatchSetting = "if-none-match"
)

func classifyConditionalError(err error, setting string) error {
	switch {
	case hasCode(err, "PreconditionFailed"):
		return harness.ErrOtherValue
	case hasCode(err, "NotImplemented"):
		return fmt.Errorf("%w; pass --set %s=off", classifyError(err), setting)
	}
	return classifyError(err)
}
