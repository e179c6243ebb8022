//go:build tools

package lint

// Pebble's dependencies require a genproto from before that module was split, so two modules would
// provide the same packages. "go mod tidy" then fails in every module that imports ours. This import
// keeps a later version in go.mod.
import _ "google.golang.org/genproto/googleapis/type/date"
