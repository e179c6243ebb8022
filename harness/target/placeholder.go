package target

import (
	"errors"
	"fmt"
	"strings"

	"cartwheel/internal/yamlfile"
)

// Placeholder is the value that "cartwheel init" gives a field which only the user can fill in. A
// target file that still has one is refused.
const Placeholder = "FILL_IN"

// checkNoPlaceholder returns an error for each value at or below a path that begins with [Placeholder].
// So it does if only that word was deleted from a field whose default changes what a run checks.
func checkNoPlaceholder(n *yamlfile.Node, path string) error {
	if n.Kind == yamlfile.Scalar && strings.HasPrefix(n.Text, Placeholder) {
		return fmt.Errorf("line %d: %s: replace %s, as the line's comment says", n.Line, path, Placeholder)
	}

	isEmpty := n.Kind == yamlfile.Null || n.Kind == yamlfile.Scalar && strings.TrimSpace(n.Text) == ""
	if isEmpty && (path == "promises" || path == "data") {
		return fmt.Errorf("line %d: %s: it has no value: write one, or remove the line to get the default", n.Line, path)
	}

	var errs []error
	for _, item := range n.Items {
		errs = append(errs, checkNoPlaceholder(item, path))
	}
	for _, name := range n.Names {
		errs = append(errs, checkNoPlaceholder(n.Values[name], strings.TrimPrefix(path+"."+name, ".")))
	}
	return errors.Join(errs...)
}
