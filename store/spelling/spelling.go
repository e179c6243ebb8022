package spelling

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Nearest returns the known name that is within two edits of name or starts with it, or "" if
// there is none.
func Nearest(name string, known []string) string {
	// cobra offers this search only for subcommands, so wrap each name in one.
	all := &cobra.Command{}
	for _, k := range known {
		all.AddCommand(&cobra.Command{Use: k, Run: func(*cobra.Command, []string) {}})
	}
	for letters := 1; letters <= 2; letters++ {
		all.SuggestionsMinimumDistance = letters // despite its name, the maximum distance
		if near := all.SuggestionsFor(name); len(near) > 0 {
			return slices.MinFunc(near, func(a, b string) int { return cmp.Compare(len(a), len(b)) })
		}
	}
	return ""
}

// Unknown returns the names of the environment variables with a prefix that are not among the
// known ones, sorted. environ is like the result of os.Environ.
func Unknown(environ []string, prefix string, known []string) (names []string) {
	for _, pair := range environ {
		name, _, _ := strings.Cut(pair, "=")
		if strings.HasPrefix(name, prefix) && !slices.Contains(known, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Lookup returns the value of a variable in environ, and whether it is there.
func Lookup(environ []string, name string) (value string, found bool) {
	for _, pair := range environ {
		if n, v, ok := strings.Cut(pair, "="); ok && n == name {
			return v, true
		}
	}
	return "", false
}

// Flag adds the nearest flag to pflag's error about an unknown one. It returns other errors as they
// are.
func Flag(err error, flags *pflag.FlagSet) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	var known []string
	flags.VisitAll(func(f *pflag.Flag) { known = append(known, f.Name) })
	if near := Nearest(unknown.GetSpecifiedName(), known); near != "" {
		return fmt.Errorf("%w: --%s is meant?", err, near)
	}
	return err
}
