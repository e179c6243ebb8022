package mechanical

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

func TestEverySiteHasItsSwitch(t *testing.T) {
	const source = `package p

func f(a, b int, ok bool) (err error) {
	if a < b && ok {
		g(a)
	}
	if err != nil {
		return err
	}
	switch {
	case a >= 2*b:
		g(b)
		log.Info("b")
		p.stats.Add(1)
	}
	const c = 1 < 2
	return f(a, b, true)
}

func (o Options) validate() bool { return o.Max < 1 }
`

	const want = `package p; import "cartwheel/store/mutants"

func f(a, b int, ok bool) (err error) {
	if mutants.If(1, mutants.Less(2, a , b) && ok) {
		if mutants.Call(3) { g(a) }
	}
	if err != nil {
		return err
	}
	switch {
	case mutants.AtLeast(5, a , mutants.Number[int](6, 2)*b):
		if mutants.Call(4) { g(b) }
		log.Info("b")
		p.stats.Add(1)
	}
	const c = 1 < 2
	return f(mutants.First(7, a, b), mutants.First(7, b, a), mutants.If(8, true))
}

func (o Options) validate() bool { return o.Max < 1 }
`

	files := token.NewFileSet()
	f, err := parser.ParseFile(files, "p.go", source, 0)
	if err != nil {
		t.Fatal(err)
	}

	p := instrumenter{text: []byte(source), file: files.File(f.Pos()), next: 1, types: &types.Info{
		Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{},
	}}
	lenient := types.Config{Error: func(error) {}} // some names are not declared
	_, _ = lenient.Check("p", files, []*ast.File{f}, p.types)
	got := p.instrumentFile(f)
	sites := p.sites
	if string(got) != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if len(sites) != 8 {
		t.Errorf("%d sites: %v, want 8", len(sites), sites)
	}
}

func TestStoreHasManySites(t *testing.T) {
	_, sites, err := Write(t.Context(), "../../../..", t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	kinds := map[string]int{}
	for i, s := range sites {
		if kinds[s.What]++; s.ID != i+1 || !strings.HasPrefix(s.File, "store/") || s.Line < 1 {
			t.Fatalf("site %d: %+v, want that ID and a line in the store", i+1, s)
		}
	}
	if len(sites) < 1000 || len(kinds) != 5 {
		t.Errorf("%d sites: %v, want at least 1000 of 5 kinds", len(sites), kinds)
	}
}
