//go:build nodrivers

package target

import "errors"

// WithCompose fails: this build has no reader of compose files.
func (s Store) WithCompose(Compose) (Store, error) {
	return s, errors.New("a build with the tag nodrivers cannot read compose files")
}
