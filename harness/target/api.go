//go:build !nodrivers

package target

import (
	"context"
	"errors"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/internal/target/apiclient"
	"cartwheel/internal/target/login"
	"cartwheel/internal/target/thirdparty"
)

// describedProtocol is a gRPC or HTTP API that the field api describes.
type describedProtocol struct{ *securableProtocol }

var _ thirdparty.Initializer = describedProtocol{}

// parseAPI returns the protocol of a file with the field api.
func (f *targetFile) parseAPI(dir string) (Protocol, error) {
	credentials := []string{login.User, login.Password, login.Token}
	api, err := apiclient.Parse(f.API, apiclient.Options{
		Protocol: f.Protocol, Dir: dir, Settings: slices.AppendSeq(credentials, maps.Keys(f.Settings)),
	})
	if err != nil {
		return nil, err
	}

	open := func(h Hello, l login.Login) (harness.Client, error) { return api.Open(h.Address, l, h.Settings), nil }
	return describedProtocol{newSecurableProtocol(api.Abilities(), open, credentials...)}, nil
}

// Initialize makes sure that the description recognizes a missing key.
func (p describedProtocol) Initialize(ctx context.Context, h Hello) error {
	c, err := p.Open(ctx, h)
	if err != nil {
		return err
	}
	return errors.Join(c.(*apiclient.Client).CheckMissingKey(ctx), c.Close())
}

// Described marks the protocol for [thirdparty.IsDescribed].
func (describedProtocol) Described() {}
