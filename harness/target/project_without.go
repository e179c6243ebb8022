//go:build nodrivers

package target

import "errors"

// WithCompose fails: this build has no reader of compose files.
func (s Store) WithCompose(c Compose) (Store, error) { return s.composed(c, nil) }

func (s Store) composed(Compose, *file) (Store, error) {
	return s, errors.New("a build with the tag nodrivers cannot read compose files")
}
