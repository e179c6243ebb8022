package compat

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

// A view presents today's packages under the type names of a release. If harness.Node is now an
// alias for cluster.Machine, the view still calls the type harness.Node. Package apidiff compares
// types of other packages by path and name, so it would otherwise report every moved or renamed
// type as changed.
type view struct {
	homes  map[string]home           // by today's path and name
	pkgs   map[string]*types.Package // by path
	types  map[*types.TypeName]*types.Named
	params map[*types.TypeParam]*types.TypeParam

	visited map[*types.TypeName]bool // types of the release that findExposed has seen
	// today's types for those of the release's internal packages that programs can reach
	exposed map[*types.Package][]*types.Named
}

// A home is where a release declared a type.
type home struct{ path, name string }

func newView(old []*types.Package, today map[string]*types.Package) *view {
	v := &view{
		map[string]home{},
		map[string]*types.Package{},
		map[*types.TypeName]*types.Named{},
		map[*types.TypeParam]*types.TypeParam{},
		map[*types.TypeName]bool{},
		map[*types.Package][]*types.Named{},
	}
	for _, p := range old {
		for _, name := range p.Scope().Names() {
			if now := today[p.Path()]; now != nil && token.IsExported(name) &&
				now.Scope().Lookup(name) != nil {
				v.findExposed(p.Scope().Lookup(name).Type(), now.Scope().Lookup(name).Type())
			}
		}
	}
	for _, p := range old {
		for _, name := range p.Scope().Names() {
			o, ok := p.Scope().Lookup(name).(*types.TypeName)
			if !ok || !o.Exported() || o.IsAlias() || today[p.Path()] == nil {
				continue
			}
			now, ok := today[p.Path()].Scope().Lookup(name).(*types.TypeName)
			if !ok {
				continue
			}
			n, ok := types.Unalias(now.Type()).(*types.Named)
			if !ok || n.Obj().Pkg() == nil {
				continue
			}
			is := n.Obj().Pkg().Path() + "." + n.Obj().Name()
			// a definition wins over an alias
			if _, taken := v.homes[is]; !taken || n.Obj() == now {
				v.homes[is] = home{p.Path(), name}
			}
		}
	}
	return v
}

// exported returns what a package exports now.
func (v *view) exported(p *types.Package) *types.Package {
	out := v.pkg(p)
	for _, name := range p.Scope().Names() {
		if o := p.Scope().Lookup(name); o.Exported() && out.Scope().Lookup(name) == nil {
			out.Scope().Insert(renamed(o, out, name, v.typ))
		}
	}
	return out
}

// renamed returns a copy of o with another package and name, and with typ applied to its type.
func renamed(
	o types.Object,
	in *types.Package,
	name string,
	typ func(types.Type) types.Type,
) types.Object {
	switch o := o.(type) {
	case *types.Const:
		return types.NewConst(token.NoPos, in, name, typ(o.Type()), o.Val())
	case *types.Var:
		return types.NewVar(token.NoPos, in, name, typ(o.Type()))
	case *types.Func:
		return types.NewFunc(token.NoPos, in, name, typ(o.Type()).(*types.Signature))
	}
	t := typ(types.Unalias(o.Type()))
	if n, ok := t.(*types.Named); ok && n.Obj().Pkg() == in && n.Obj().Name() == name {
		return n.Obj()
	}
	alias := types.NewTypeName(token.NoPos, in, name, nil)
	types.NewAlias(alias, t)
	return alias
}

func ours(p *types.Package) bool {
	return p != nil && (p.Path() == "cartwheel" || strings.HasPrefix(p.Path(), "cartwheel/"))
}

func (v *view) pkg(p *types.Package) *types.Package {
	if !ours(p) {
		return p
	}
	return v.at(p.Path())
}

func (v *view) at(path string) *types.Package {
	if v.pkgs[path] == nil {
		v.pkgs[path] = types.NewPackage(path, path[strings.LastIndex(path, "/")+1:])
	}
	return v.pkgs[path]
}

// typ returns t with this module's types under their names in the release.
func (v *view) typ(t types.Type) types.Type {
	switch t := t.(type) {
	case *types.Alias:
		return v.typ(types.Unalias(t))
	case *types.Named:
		if t.TypeArgs().Len() == 0 {
			return v.named(t)
		}
		var args []types.Type
		for a := range t.TypeArgs().Types() {
			args = append(args, v.typ(a))
		}
		// cannot fail without validation
		n, _ := types.Instantiate(nil, v.named(t.Origin()), args, false)
		return n
	case *types.TypeParam:
		if p := v.params[t]; p != nil {
			return p
		}
	case *types.Pointer:
		return types.NewPointer(v.typ(t.Elem()))
	case *types.Slice:
		return types.NewSlice(v.typ(t.Elem()))
	case *types.Array:
		return types.NewArray(v.typ(t.Elem()), t.Len())
	case *types.Map:
		return types.NewMap(v.typ(t.Key()), v.typ(t.Elem()))
	case *types.Chan:
		return types.NewChan(t.Dir(), v.typ(t.Elem()))
	case *types.Tuple:
		return v.tuple(t)
	case *types.Signature:
		return v.signature(t, nil, v.parameters(t.TypeParams()))
	case *types.Struct:
		var fields []*types.Var
		var tags []string
		for i := range t.NumFields() {
			f := t.Field(i)
			in := v.pkg(f.Pkg())
			is := types.NewField(token.NoPos, in, f.Name(), v.typ(f.Type()), f.Embedded())
			fields = append(fields, is)
			tags = append(tags, t.Tag(i))
		}
		return types.NewStruct(fields, tags)
	case *types.Interface:
		var methods []*types.Func
		for m := range t.ExplicitMethods() {
			s := v.signature(m.Signature(), nil, nil)
			methods = append(methods, types.NewFunc(token.NoPos, v.pkg(m.Pkg()), m.Name(), s))
		}
		var embedded []types.Type
		for e := range t.EmbeddedTypes() {
			embedded = append(embedded, v.typ(e))
		}
		return types.NewInterfaceType(methods, embedded)
	case *types.Union:
		var terms []*types.Term
		for term := range t.Terms() {
			terms = append(terms, types.NewTerm(term.Tilde(), v.typ(term.Type())))
		}
		return types.NewUnion(terms)
	}
	return t
}

// named returns a defined type under its name in the release. It caches the result before
// completing it, because types can be recursive.
func (v *view) named(t *types.Named) *types.Named {
	o := t.Obj()
	if !ours(o.Pkg()) {
		return t
	}
	if n := v.types[o]; n != nil {
		return n
	}
	is, ok := v.homes[o.Pkg().Path()+"."+o.Name()]
	if !ok {
		is = home{o.Pkg().Path(), o.Name()}
	}
	n := types.NewNamed(types.NewTypeName(token.NoPos, v.at(is.path), is.name, nil), nil, nil)
	v.types[o] = n
	n.SetTypeParams(v.parameters(t.TypeParams()))
	n.SetUnderlying(v.typ(t.Underlying()))
	for m := range t.Methods() {
		params := v.parameters(m.Signature().RecvTypeParams())
		var of types.Type = n
		if len(params) > 0 {
			var args []types.Type
			for _, p := range params {
				args = append(args, p)
			}
			of, _ = types.Instantiate(nil, n, args, false)
		}
		if _, ok := types.Unalias(m.Signature().Recv().Type()).(*types.Pointer); ok {
			of = types.NewPointer(of)
		}
		s := v.signature(
			m.Signature(),
			types.NewParam(token.NoPos, n.Obj().Pkg(), "", of),
			nil,
			params...)
		n.AddMethod(types.NewFunc(token.NoPos, n.Obj().Pkg(), m.Name(), s))
	}
	return n
}

func (v *view) signature(
	s *types.Signature,
	of *types.Var,
	params []*types.TypeParam,
	ofParams ...*types.TypeParam,
) *types.Signature {
	return types.NewSignatureType(
		of,
		ofParams,
		params,
		v.tuple(s.Params()),
		v.tuple(s.Results()),
		s.Variadic(),
	)
}

func (v *view) tuple(t *types.Tuple) *types.Tuple {
	var vars []*types.Var
	for p := range t.Variables() {
		vars = append(vars, types.NewParam(token.NoPos, v.pkg(p.Pkg()), p.Name(), v.typ(p.Type())))
	}
	return types.NewTuple(vars...)
}

// parameters returns copies of the type parameters of a generic type or function.
func (v *view) parameters(list *types.TypeParamList) (out []*types.TypeParam) {
	for p := range list.TypeParams() {
		v.params[p] = types.NewTypeParam(
			types.NewTypeName(token.NoPos, v.pkg(p.Obj().Pkg()), p.Obj().Name(), nil),
			nil,
		)
		out = append(out, v.params[p])
	}
	for p := range list.TypeParams() {
		v.params[p].SetConstraint(v.typ(p.Constraint()))
	}
	return out
}

// check type-checks source texts as packages, each of which may import those before it. An
// underscore in a package's name stands for a slash in its path.
func check(t *testing.T, sources ...string) (out []*types.Package) {
	t.Helper()
	known := known{}
	for _, src := range sources {
		fset := token.NewFileSet()
		f, err := parser.ParseFile(fset, "x.go", src, 0)
		if err != nil {
			t.Fatal(err)
		}
		p, err := (&types.Config{Importer: known}).Check(
			"cartwheel/"+strings.ReplaceAll(f.Name.Name, "_", "/"),
			fset,
			[]*ast.File{f},
			nil,
		)
		if err != nil {
			t.Fatalf("%v in %s", err, src)
		}
		known[p.Path()] = p
		out = append(out, p)
	}
	return out
}

type known map[string]*types.Package

func (k known) Import(path string) (*types.Package, error) { return k[path], nil }
