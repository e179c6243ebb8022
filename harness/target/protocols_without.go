//go:build nodrivers

package target

import "errors"

// protocols returns none. The suites of the reference store are built with this tag, which saves
// compiling about a hundred packages of third-party drivers.
func builtinProtocols() map[string]Protocol { return nil }

func (*targetFile) parseAPI(string) (Protocol, error) { return nil, errors.ErrUnsupported }
