package compat

import (
	"compress/gzip"
	"fmt"
	"go/constant"
	"go/token"
	"go/types"
	"os"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

// A program that was written against a release still compiles with today's packages.
func TestGoPackagesAreCompatible(t *testing.T) {
	loaded, err := packages.Load(&packages.Config{
		Dir:  "../../..",
		Mode: packages.NeedName | packages.NeedTypes,
	}, "./...")
	if err != nil {
		t.Fatal(err)
	}
	today := map[string]*types.Package{}
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			t.Fatalf("%s does not build: %v", p.PkgPath, p.Errors)
		}
		today[p.PkgPath] = p.Types
	}
	eachRelease(t, "api.gz", func(t *testing.T, path string) {
		allowed := exceptions(t)
		for _, change := range breaks(release(t, path), today) {
			allowed.complain(t, "go", change, "keep the old name beside the new one")
		}
	})
}

// release reads the packages that testdata/record/api.go has recorded.
func release(t *testing.T, file string) (out []*types.Package) {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }() // it is only read
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]*types.Package{}
	held, err := gcexportdata.Read(z, token.NewFileSet(), all, "release")
	if err != nil {
		t.Fatalf("%s: %v\n\ttestdata/record/record.sh records it again", file, err)
	}
	list := constant.StringVal(held.Scope().Lookup("Packages").(*types.Const).Val())
	for i, path := range strings.Fields(list) {
		p := all[path]
		if p == nil { // nothing refers to its types
			p = types.NewPackage(path, path[strings.LastIndex(path, "/")+1:])
		}
		prefix := fmt.Sprintf("P%d_", i)
		for _, name := range held.Scope().Names() {
			if of, ok := strings.CutPrefix(name, prefix); ok && p.Scope().Lookup(of) == nil {
				p.Scope().Insert(renamed(held.Scope().Lookup(name), p, of, same))
			}
		}
		out = append(out, p)
	}
	return out
}

func same(t types.Type) types.Type { return t }

// breaks lists the changes that would break a program that uses the old packages.
func breaks(old []*types.Package, today map[string]*types.Package) (out []string) {
	v := newView(old, today)
	for _, p := range old {
		if today[p.Path()] == nil {
			out = append(out, fmt.Sprintf("package %s: removed", p.Path()))
			continue
		}
		for _, c := range apidiff.Changes(p, v.exported(today[p.Path()])).Changes {
			if !c.Compatible {
				out = append(out, fmt.Sprintf("package %s: %s", p.Path(), c.Message))
			}
		}
	}
	for p := range v.exposed {
		for _, c := range apidiff.Changes(p, v.exposedOf(p)).Changes {
			name, removed := strings.CutSuffix(c.Message, ": removed")
			unexposed := removed && token.IsIdentifier(name) // exposedOf has left it out
			if !c.Compatible && !unexposed {
				out = append(out, fmt.Sprintf("exposed type of %s: %s", p.Path(), c.Message))
			}
		}
	}
	return out
}

// An internal type that a public package exposes may move, but must keep its fields and methods.
func TestExposedInternalTypesAreCompared(t *testing.T) {
	module := func(pkg, source string) []*types.Package {
		return check(t, "package internal_"+pkg+"; "+source, "package a; import p "+
			"\"cartwheel/internal/"+pkg+"\"; type T = p.T; func New() []*p.T { return nil }")
	}
	const source = "type T struct{ F U }; type U int; func (U) M() {}; type Hidden struct{ G int }"
	for _, c := range []struct{ from, to, want string }{
		{"", "", ""},
		{"U", "Renamed", ""},
		{"Hidden struct{ G", "Other struct{ H", ""},
		{"F U", "G U", "T.F: removed"},
		{"M()", "M(int)", "U.M: changed"},
		{"U int", "U string", "U: changed"},
	} {
		now := module("moved", strings.ReplaceAll(source, c.from, c.to))[1]
		got := strings.Join(breaks(module("old", source)[1:],
			map[string]*types.Package{now.Path(): now}), "\n")
		if c.want == "" && got != "" || !strings.Contains(got, c.want) {
			t.Errorf("with %q as %q: got %q, want %q", c.from, c.to, got, c.want)
		}
	}
}

// Moving or renaming a type is compatible if an alias remains. Each case has a module before and
// after the change.
func TestMovesAndRenamesWithAliasesAreCompatible(t *testing.T) {
	const before = "package a; type T struct{ F int }; func (T) M() *T { return nil }; " +
		"type I interface{ M() *T }; func New(*T) []T { return nil }"
	const user = "package b; import \"cartwheel/a\"; " +
		"func Use(a.I, map[a.T]func(a.T)) {}; type E struct { a.T }"
	const moved = "package c; type U struct{ F int; G int }; func (U) M() *U { return nil }; " +
		"type I interface{ M() *U }; func New(*U) []U { return nil }"
	const alias = "package a; import \"cartwheel/c\"; type T = c.U; type I = c.I; " +
		"func New(t *T) []T { return c.New(t) }"
	const embeds = "package b; import \"cartwheel/c\"; " +
		"func Use(c.I, map[c.U]func(c.U)) {}; type E struct { c.U }"
	without := func(src, what, with string) string { return strings.Replace(src, what, with, 1) }
	for _, c := range []struct {
		name  string
		after []string // packages c, a and b
		want  string
	}{
		{"moved, and its users not", []string{moved, alias, user}, ""},
		{"an embedded one renamed", []string{moved, alias, embeds}, "cartwheel/b: E.T: removed"},
		{
			"alias forgotten",
			[]string{moved, without(alias, "type I = c.I;", ""), without(user, "a.I,", "")},
			"package cartwheel/a: I: removed",
		},
		{
			"method gone",
			[]string{strings.ReplaceAll(moved, "M() *U", "N() *U"), alias, user},
			"T.M: removed",
		},
		{
			"another type",
			[]string{moved, without(alias, "[]T { return c.New(t) }", "(u T) { return }"), user},
			"New: changed",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			old, today := check(t, before, user), map[string]*types.Package{}
			for _, p := range check(t, c.after...) {
				today[p.Path()] = p
			}
			got := strings.Join(breaks(old, today), "\n")
			if c.want == "" && got != "" || !strings.Contains(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
