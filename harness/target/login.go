package target

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/harness/target/client/login"
	"cartwheel/harness/target/thirdparty"
)

// A clientOpener connects a built-in client with the login for its node.
type clientOpener func(h thirdparty.Hello, l login.Login) (harness.Client, error)

// A securableProtocol is a built-in protocol. It takes the settings of TLS, and some further ones.
type securableProtocol struct {
	abilities harness.Abilities
	settings  []string
	open      clientOpener
	logins    sync.Map // by settings, so that clients share sessions and files are read once

	functionsBySetting      map[string][]string // functions, by the setting that must be "on" for them
	readModifyWriteSettings []string            // as NAME=VALUE, see [securableProtocol.withReadModifyWriteSettings]
}

func newSecurableProtocol(able harness.Abilities, open clientOpener, settings ...string) *securableProtocol {
	return &securableProtocol{abilities: able, open: open, settings: append(settings, login.TLSSettings()...)}
}

// withOptionalFunctions adds functions that clients have only if a setting is "on".
func (s *securableProtocol) withOptionalFunctions(setting string, functions ...string) *securableProtocol {
	if s.functionsBySetting == nil {
		s.functionsBySetting = make(map[string][]string)
	}
	s.functionsBySetting[setting] = functions
	return s
}

// withReadModifyWriteSettings names the settings under which an add reads a whole value and writes
// it back.
func (s *securableProtocol) withReadModifyWriteSettings(settings ...string) *securableProtocol {
	s.readModifyWriteSettings = settings
	return s
}

var _ thirdparty.LoginProtocol = (*securableProtocol)(nil)

func (s *securableProtocol) LoginSettings() []string { return s.settings }

// Abilities also reports invalid settings, so that they end a run before it starts.
func (s *securableProtocol) Abilities(_ context.Context, h thirdparty.Hello) (harness.Abilities, error) {
	_, err := s.cachedLogin(h)
	able := s.abilities
	for _, setting := range slices.Sorted(maps.Keys(s.functionsBySetting)) {
		if h.Settings[setting] == "on" {
			able.Can = append(slices.Clip(able.Can), s.functionsBySetting[setting]...)
		}
	}
	for name, value := range h.Settings {
		able.Rewrites = able.Rewrites || slices.Contains(s.readModifyWriteSettings, name+"="+value)
	}
	return able, err
}

func (s *securableProtocol) Open(_ context.Context, h thirdparty.Hello) (harness.Client, error) {
	l, err := s.cachedLogin(h)
	if err != nil {
		return nil, err
	}
	return s.open(h, l.For(h.Node))
}

func (s *securableProtocol) cachedLogin(h thirdparty.Hello) (login.Login, error) {
	key := fmt.Sprintf("%q", h.Settings)
	if l, known := s.logins.Load(key); known {
		return l.(login.Login), nil
	}
	l, err := login.Parse(h.Settings)
	if err == nil {
		s.logins.Store(key, l)
	}
	return l, err
}

// leaderAwareProtocol is a protocol whose clients can tell whether their node is the leader.
type leaderAwareProtocol struct{ *securableProtocol }

func (l leaderAwareProtocol) Leads(ctx context.Context, h thirdparty.Hello) (leads bool, err error) {
	c, err := l.Open(ctx, h)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	return c.(optional.LeaderAwareClient).Leads(ctx)
}
