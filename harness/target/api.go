package target

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/target/client/apiclient"
	"cartwheel/harness/target/client/login"
	"cartwheel/harness/target/thirdparty"
)

// describedProtocol is an API that the field api describes.
type describedProtocol struct {
	*securableProtocol
	api *apiclient.API
}

var _ thirdparty.DescribedProtocol = describedProtocol{}

// parseAPI returns the protocol of a file with the field api, and adds the claims that it implies.
func (f *targetFile) parseAPI(dir string) (thirdparty.Protocol, error) {
	credentials := []string{login.User, login.Password, login.Token}
	api, err := apiclient.Parse(f.API, apiclient.Options{
		Protocol: f.Protocol, Dir: dir, Settings: slices.AppendSeq(credentials, maps.Keys(f.Settings)),
		AllowsLongPages: f.Listings.ExceedsLimit != "",
		AllowsRepeats:   isTrue(f.Listings.Repeats),
		OpenRedis:       openRedisConn,
	})
	if err != nil {
		return nil, err
	}

	if l := &f.Listings; api.ScansByCursor() {
		l.ExceedsLimit, l.Repeats = cmp.Or(l.ExceedsLimit, "true"), cmp.Or(l.Repeats, "true")
	}

	open := func(h thirdparty.Hello, l login.Login) (harness.Client, error) {
		return api.Open(h.Address, l, h.Settings), nil
	}
	return describedProtocol{newSecurableProtocol(api.Abilities(), open, credentials...), api}, nil
}

// Initialize makes sure that the description recognizes a missing key.
func (p describedProtocol) Initialize(ctx context.Context, h thirdparty.Hello) error {
	c, err := p.openClient(ctx, h)
	if err != nil {
		return err
	}
	return errors.Join(c.CheckMissingKey(ctx), c.Close())
}

// Warnings implements [thirdparty.DescribedProtocol].
func (p describedProtocol) Warnings() []error { return p.api.Warnings() }

// LearnUsualAnswers implements [thirdparty.DescribedProtocol].
func (p describedProtocol) LearnUsualAnswers(
	ctx context.Context, keyPrefix string, valueEndings []string, nodes []thirdparty.Hello,
) error {
	var openers []func() (*apiclient.Client, error)
	for _, h := range nodes {
		openers = append(openers, func() (*apiclient.Client, error) { return p.openClient(ctx, h) })
	}
	return p.api.LearnUsualAnswers(ctx, keyPrefix, valueEndings, openers)
}

func (p describedProtocol) openClient(ctx context.Context, h thirdparty.Hello) (*apiclient.Client, error) {
	c, err := p.Open(ctx, h)
	if err != nil {
		return nil, err
	}
	return c.(*apiclient.Client), nil
}
