package compat

import (
	"flag"
	"fmt"
	"go/types"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/tools/go/packages"
)

var rewrite = flag.Bool("rewrite", false, "write the list of public names instead of comparing it")

// documentedNames has the names that the user manual shows, by package. nil stands for all.
var documentedNames = map[string][]string{
	"cartwheel": nil,
	"cartwheel/harness": {
		"Claims", "Cluster", "Fault", "Killer", "LogFetcher", "NodeID", "OK", "Partitioner", "Pauser", "Where",
	},
	"cartwheel/harness/generator":       nil,
	"cartwheel/harness/history":         nil,
	"cartwheel/harness/suite":           {"Config"},
	"cartwheel/store":                   nil,
	"cartwheel/store/client":            nil,
	"cartwheel/store/credentials":       {"Open"},
	"cartwheel/workloads/spec/scenario": nil,
}

const publicNamesFile = "testdata/public.txt"

const publicNamesHeader = "" +
	`# The public Go names: those that the user manual shows, and all that a program reaches from them.
# "make golden" generates this file. A line that is removed or changed breaks users, and so does a
# new method of an interface: see docs/COMPATIBILITY.md.
#
# A type in <angle brackets> is in a package that users do not import. It may move or be renamed.
`

func TestPublicNamesMatchGoldenList(t *testing.T) {
	loaded, err := packages.Load(&packages.Config{Mode: packages.NeedName | packages.NeedTypes},
		slices.Sorted(maps.Keys(documentedNames))...)
	if err != nil {
		t.Fatal(err)
	}

	api := publicAPI{lines: map[string]bool{}, reached: map[*types.TypeName]bool{}}
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			t.Fatalf("%s does not build: %v", p.PkgPath, p.Errors)
		}
		names := documentedNames[p.PkgPath]
		if names == nil {
			names = p.Types.Scope().Names()
		}

		for _, name := range names {
			if o := p.Types.Scope().Lookup(name); o == nil {
				t.Errorf("%s has no %s", p.PkgPath, name)
			} else if o.Exported() {
				api.addObject(o)
			}
		}
	}
	for _, p := range loaded {
		api.addConstantsOfReachedTypes(p.Types)
	}

	got := publicNamesHeader + "\n" + strings.Join(slices.Sorted(maps.Keys(api.lines)), "\n") + "\n"
	if *rewrite {
		if err := os.WriteFile(publicNamesFile, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(lines(t, publicNamesFile), strings.Split(strings.TrimSpace(got), "\n")); diff != "" {
		t.Errorf("the public names have changed; if that is intended, run \"make golden\" (-want +got):\n%s", diff)
	}
}

// A publicAPI collects a line for each public name.
type publicAPI struct {
	lines   map[string]bool
	reached map[*types.TypeName]bool
}

func (a publicAPI) add(words ...string) { a.lines[strings.Join(words, " ")] = true }

func (a publicAPI) addObject(o types.Object) {
	name, described := qualifiedName(o), a.describe(o.Type())
	switch o := o.(type) {
	case *types.Const:
		a.add(name, "const", described, "=", o.Val().ExactString())
	case *types.Var:
		a.add(name, "var", described)
	case *types.Func:
		a.add(name, described)
	case *types.TypeName:
		if o.IsAlias() {
			a.add(name, "=", described)
		}
	}
}

func (a publicAPI) addConstantsOfReachedTypes(p *types.Package) {
	for _, name := range p.Scope().Names() {
		if c, ok := p.Scope().Lookup(name).(*types.Const); ok && c.Exported() {
			if named, ok := types.Unalias(c.Type()).(*types.Named); ok && a.reached[named.Obj()] {
				a.addObject(c)
			}
		}
	}
}

// addType adds a type of this module with its fields and methods, including the promoted ones.
func (a publicAPI) addType(t *types.Named) {
	if a.reached[t.Obj()] {
		return
	}
	a.reached[t.Obj()] = true

	name, receiver := qualifiedName(t.Obj()), types.Type(types.NewPointer(t))
	switch underlying := t.Underlying().(type) {
	case *types.Struct:
		a.add(name, "struct")
		a.addFields(name, underlying)
	case *types.Interface:
		a.add(name, "interface")
		receiver = t
	default:
		a.add(name, "type", a.describe(underlying))
	}

	for method := range types.NewMethodSet(receiver).Methods() {
		if method.Obj().Exported() {
			a.add(name+"."+method.Obj().Name(), a.describe(method.Type()))
		}
	}
}

func (a publicAPI) addFields(owner string, s *types.Struct) {
	for f := range s.Fields() {
		inner := f.Type().Underlying()
		if pointer, ok := inner.(*types.Pointer); ok {
			inner = pointer.Elem().Underlying()
		}

		switch promoted, isStruct := inner.(*types.Struct); {
		case f.Exported() && f.Embedded():
			a.add(owner+"."+f.Name(), "embedded", a.describe(f.Type()))
		case f.Exported():
			a.add(owner+"."+f.Name(), "field", a.describe(f.Type()))
		case f.Embedded() && isStruct:
			a.addFields(owner, promoted)
		}
	}
}

// describe writes a type without aliases and names of parameters, and adds the types that it uses.
func (a publicAPI) describe(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		if isOfThisModule(t.Obj()) {
			a.addType(t.Origin())
		}
		var arguments []string
		for argument := range t.TypeArgs().Types() {
			arguments = append(arguments, a.describe(argument))
		}
		if len(arguments) > 0 {
			return qualifiedName(t.Obj()) + "[" + strings.Join(arguments, ", ") + "]"
		}
		return qualifiedName(t.Obj())
	case *types.Pointer:
		return "*" + a.describe(t.Elem())
	case *types.Slice:
		return "[]" + a.describe(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), a.describe(t.Elem()))
	case *types.Map:
		return "map[" + a.describe(t.Key()) + "]" + a.describe(t.Elem())
	case *types.Chan:
		prefixes := [...]string{types.SendRecv: "chan ", types.SendOnly: "chan<- ", types.RecvOnly: "<-chan "}
		return prefixes[t.Dir()] + a.describe(t.Elem())
	case *types.Signature:
		return a.describeSignature(t)
	case *types.Struct:
		var fields []string
		for f := range t.Fields() {
			fields = append(fields, f.Name()+" "+a.describe(f.Type()))
		}
		return "struct{" + strings.Join(fields, "; ") + "}"
	case *types.Interface:
		var methods []string
		for m := range t.Methods() {
			methods = append(methods, m.Name()+" "+a.describe(m.Type()))
		}
		return "interface{" + strings.Join(methods, "; ") + "}"
	default:
		return t.String()
	}
}

func (a publicAPI) describeSignature(s *types.Signature) string {
	describeAll := func(tuple *types.Tuple) (all []string) {
		for v := range tuple.Variables() {
			all = append(all, a.describe(v.Type()))
		}
		return all
	}

	parameters, results := describeAll(s.Params()), describeAll(s.Results())
	if last := len(parameters) - 1; s.Variadic() {
		parameters[last] = "..." + strings.TrimPrefix(parameters[last], "[]")
	}

	text := "func(" + strings.Join(parameters, ", ") + ") "
	if len(results) > 1 {
		return text + "(" + strings.Join(results, ", ") + ")"
	}
	return strings.TrimSpace(text + strings.Join(results, ""))
}

func isOfThisModule(o types.Object) bool {
	return o.Pkg() != nil && strings.HasPrefix(o.Pkg().Path()+"/", "cartwheel/")
}

// qualifiedName names an object by its package's name and not by its path, so that a package that
// users do not import can move.
func qualifiedName(o types.Object) string {
	if o.Pkg() == nil {
		return o.Name()
	}
	if _, isDocumented := documentedNames[o.Pkg().Path()]; isOfThisModule(o) && (!isDocumented || !o.Exported()) {
		return "<" + o.Pkg().Name() + "." + o.Name() + ">"
	}
	return o.Pkg().Name() + "." + o.Name()
}
