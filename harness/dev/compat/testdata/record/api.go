//go:build ignore

// Api writes what the packages of a release export to a file, which api_test.go reads:
//
//	go run api.go SOURCE FILE
//
// The file is the export data of one package, gzipped. It has an object "PI_NAME" for each
// exported NAME of the I-th package; their paths are values of the constant "Packages". So what
// packages share is there once, which makes a fifth of what "apidiff -m -w" writes.
package main

import (
	"compress/gzip"
	"errors"
	"fmt"
	"go/constant"
	"go/token"
	"go/types"
	"log"
	"os"
	"strings"

	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: api SOURCE FILE")
	}
	if err := write(os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

func write(source, file string) (err error) {
	loaded, err := packages.Load(
		&packages.Config{Dir: source, Mode: packages.NeedName | packages.NeedTypes},
		"./...",
	)
	if err != nil {
		return err
	}
	all := types.NewPackage("release", "release")
	var paths []string
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			return p.Errors[0]
		}
		if p.Name == "main" || strings.Contains(p.PkgPath+"/", "/internal/") {
			continue
		}
		for _, name := range p.Types.Scope().Names() {
			if o := p.Types.Scope().Lookup(name); o.Exported() {
				all.Scope().Insert(as(o, all, fmt.Sprintf("P%d_%s", len(paths), name)))
			}
		}
		paths = append(paths, p.PkgPath)
	}
	list := constant.MakeString(strings.Join(paths, " "))
	all.Scope().Insert(types.NewConst(token.NoPos, all, "Packages", types.Typ[types.String], list))
	all.MarkComplete()
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	z, err := gzip.NewWriterLevel(f, gzip.BestCompression)
	if err != nil {
		return err
	}
	return errors.Join(gcexportdata.Write(z, nil, all), z.Close())
}

// as returns an object of another package that is what o is.
func as(o types.Object, in *types.Package, name string) types.Object {
	switch o := o.(type) {
	case *types.Const:
		return types.NewConst(token.NoPos, in, name, o.Type(), o.Val())
	case *types.Var:
		return types.NewVar(token.NoPos, in, name, o.Type())
	case *types.Func:
		return types.NewFunc(token.NoPos, in, name, o.Signature())
	}
	t := types.NewTypeName(token.NoPos, in, name, nil)
	types.NewAlias(t, o.Type())
	return t
}
