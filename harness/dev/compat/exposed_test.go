package compat

import (
	"go/types"
	"strings"
)

// findExposed walks a type of a release and the type that is in its place today. It records each
// type of an internal package that a program can reach through exported names. Such a type may
// move or be renamed, because no program can import it, but its fields and methods are public.
func (v *view) findExposed(old, now types.Type) {
	switch old := types.Unalias(old).(type) {
	case *types.Named:
		if now, ok := types.Unalias(now).(*types.Named); ok {
			v.findExposedIn(old, now)
		}
	case *types.Signature:
		if now, ok := now.Underlying().(*types.Signature); ok {
			v.findExposed(old.Params(), now.Params())
			v.findExposed(old.Results(), now.Results())
		}
	case *types.Tuple:
		for i := range min(old.Len(), now.(*types.Tuple).Len()) {
			v.findExposed(old.At(i).Type(), now.(*types.Tuple).At(i).Type())
		}
	case *types.Struct:
		for f := range old.Fields() {
			v.findExposedMember(f, now)
		}
	case *types.Interface:
		for m := range old.Methods() {
			v.findExposedMember(m, now)
		}
	case *types.Map:
		if now, ok := now.Underlying().(*types.Map); ok {
			v.findExposed(old.Key(), now.Key())
			v.findExposed(old.Elem(), now.Elem())
		}
	case interface{ Elem() types.Type }: // pointers, slices, arrays and channels
		if now, ok := now.Underlying().(interface{ Elem() types.Type }); ok {
			v.findExposed(old.Elem(), now.Elem())
		}
	}
}

// findExposedIn is findExposed for two defined types.
func (v *view) findExposedIn(old, now *types.Named) {
	for i := range min(old.TypeArgs().Len(), now.TypeArgs().Len()) {
		v.findExposed(old.TypeArgs().At(i), now.TypeArgs().At(i))
	}
	was, is := old.Obj(), now.Obj()
	if !ours(was.Pkg()) || !ours(is.Pkg()) || v.visited[was] {
		return
	}
	v.visited[was] = true
	if strings.Contains(was.Pkg().Path()+"/", "/internal/") {
		v.homes[is.Pkg().Path()+"."+is.Name()] = home{was.Pkg().Path(), was.Name()}
		v.exposed[was.Pkg()] = append(v.exposed[was.Pkg()], now.Origin())
	}
	v.findExposed(old.Underlying(), now)
	for m := range old.Methods() {
		v.findExposedMember(m, now)
	}
}

// findExposedMember follows a field or method of a release's type, if today's type has it too.
func (v *view) findExposedMember(old types.Object, now types.Type) {
	if field, ok := old.(*types.Var); !old.Exported() && (!ok || !field.Embedded()) {
		return
	}
	if is, _, _ := types.LookupFieldOrMethod(now, true, old.Pkg(), old.Name()); is != nil {
		v.findExposed(old.Type(), is.Type())
	}
}

// exposedOf returns today's counterpart of a release's internal package: a package with only the
// exposed types, under their old names.
func (v *view) exposedOf(old *types.Package) *types.Package {
	out := v.at(old.Path())
	for _, t := range v.exposed[old] {
		out.Scope().Insert(v.named(t).Obj())
	}
	return out
}
