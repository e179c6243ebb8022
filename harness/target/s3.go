//go:build !nodrivers

package target

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/target/client/login"
	"cartwheel/harness/target/client/s3client"
	"cartwheel/harness/target/thirdparty"
)

// s3Protocol is the API of Amazon S3.
type s3Protocol struct{ *securableProtocol }

var _ thirdparty.Initializer = s3Protocol{}

func newS3Protocol() s3Protocol {
	able := harness.Abilities{Can: []string{harness.Get, harness.Put, harness.Delete, harness.Scan}}
	return s3Protocol{newSecurableProtocol(able, openS3, login.User, login.Password, login.Token, "region",
		"bucket", s3client.IfMatchSetting, s3client.IfNoneMatchSetting)}
}

func openS3(h thirdparty.Hello, l login.Login) (harness.Client, error) {
	return s3client.New(s3client.Options{
		Address: h.Address, Bucket: h.Settings["bucket"], Region: h.Settings["region"], Login: l,
	}), nil
}

// Abilities includes the conditional writes that the settings do not turn off.
func (p s3Protocol) Abilities(ctx context.Context, h thirdparty.Hello) (harness.Abilities, error) {
	able, err := p.securableProtocol.Abilities(ctx, h)
	for _, c := range []struct{ setting, function string }{
		{s3client.IfMatchSetting, harness.CAS}, {s3client.IfNoneMatchSetting, harness.PutIfAbsent},
	} {
		switch value := h.Settings[c.setting]; value {
		case "", "on", "true":
			able.Can = append(slices.Clip(able.Can), c.function)
		case "off", "false":
		default:
			return able, fmt.Errorf("setting %s: %q is neither on nor off", c.setting, value)
		}
	}
	return able, err
}

// Initialize creates the default bucket, unless the settings name a bucket.
func (p s3Protocol) Initialize(ctx context.Context, h thirdparty.Hello) error {
	if h.Settings["bucket"] != "" {
		return nil
	}
	c, err := p.Open(ctx, h)
	if err != nil {
		return err
	}
	return errors.Join(c.(*s3client.Client).CreateBucket(ctx), c.Close())
}
