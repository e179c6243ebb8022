package suite

import (
	"cartwheel/harness/target"
	"cartwheel/internal/target/login"
	"cartwheel/internal/target/thirdparty"
)

// connectsDirectly reports whether clients may use the containers' own addresses. Certificates
// may name only the loopback address, and so may a user's client.
func connectsDirectly(s target.Store, settings map[string]string) bool {
	if s.Direct != nil {
		return *s.Direct
	}
	_, builtin := s.Protocol.(thirdparty.Securable)
	l, err := login.Parse(settings)
	return builtin && s.Connect == nil && err == nil && l.Config("") == nil
}
