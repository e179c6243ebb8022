package mechanical

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strconv"
	"strings"
)

// told are functions that only describe something or judge options, which runs give right.
var told = []string{"String", "Error", "validate", "withDefaults"}

// An edit replaces a part of a file.
type edit struct {
	from, to int
	text     string
}

// A planter puts switches into one file.
type planter struct {
	name  string
	text  []byte
	file  *token.File
	types *types.Info
	next  int
	sites []Site
	edits []edit
}

// plant returns the file with switches.
func (p *planter) plant(f *ast.File) []byte {
	for _, d := range f.Decls {
		fn, ok := d.(*ast.FuncDecl)
		if ok && fn.Body != nil && !slices.Contains(told, fn.Name.Name) {
			ast.Inspect(fn.Body, p.visit)
		}
	}
	if len(p.sites) == 0 {
		return p.text
	}
	end := p.at(f.Name.End())
	p.edits = append(p.edits, edit{end, end, `; import "cartwheel/store/mutants"`})
	slices.SortStableFunc(p.edits, func(a, b edit) int { return a.from - b.from })
	var out bytes.Buffer
	done := 0
	for _, e := range p.edits {
		out.Write(p.text[done:e.from])
		out.WriteString(e.text)
		done = e.to
	}
	out.Write(p.text[done:])
	return out.Bytes()
}

func (p *planter) at(pos token.Pos) int { return p.file.Offset(pos) }

func (p *planter) source(n ast.Node) string {
	return strings.Join(strings.Fields(string(p.text[p.at(n.Pos()):p.at(n.End())])), " ")
}

// site notes a bug, and returns its number as text.
func (p *planter) site(n ast.Node, what string) string {
	p.sites = append(p.sites, Site{
		ID: p.next, File: p.name, Line: p.file.Line(n.Pos()),
		What: what, Text: p.source(n),
	})
	p.next++
	return strconv.Itoa(p.next - 1)
}

// wrap puts text before and after a node. Of several that begin or end at one place, the outer one
// comes first, and its end last.
func (p *planter) wrap(n ast.Node, before, after string) {
	from, to := p.at(n.Pos()), p.at(n.End())
	p.edits = append(p.edits, edit{from, from, before})
	i := slices.IndexFunc(p.edits, func(e edit) bool { return e.from == to && e.to == to })
	if i < 0 {
		i = len(p.edits)
	}
	p.edits = slices.Insert(p.edits, i, edit{to, to, after})
}

var boundaries = map[token.Token]string{
	token.LSS: "Less", token.LEQ: "AtMost", token.GTR: "More", token.GEQ: "AtLeast",
}

func (p *planter) visit(n ast.Node) bool {
	if e, ok := n.(ast.Expr); ok && (p.types.Types[e].Value != nil || p.types.Types[e].IsType()) {
		p.constant(e)
		return false
	}
	switch n := n.(type) {
	case *ast.CallExpr:
		if slices.Contains(wording, called(n)) || called(n) == "make" {
			return false
		}
		p.arguments(n)
	case *ast.ExprStmt:
		return !tells(&ast.BlockStmt{List: []ast.Stmt{n}})
	case *ast.KeyValueExpr: // the key may have to be a constant
		ast.Inspect(n.Value, p.visit)
		return false
	case *ast.IfStmt:
		if n.Else == nil && tells(n.Body) {
			return false
		}
		if !aboutError(n.Cond) {
			p.wrap(n.Cond, "mutants.If("+p.site(n.Cond, "the condition is negated")+", ", ")")
		}
	case *ast.BinaryExpr:
		if f := boundaries[n.Op]; f != "" {
			p.wrap(n, "mutants."+f+"("+p.site(n, "the boundary is one off")+", ", ")")
			at := p.at(n.OpPos)
			p.edits = append(p.edits, edit{at, at + len(n.Op.String()), ","})
		}
	case *ast.BlockStmt:
		p.calls(n.List)
	case *ast.CaseClause:
		p.calls(n.Body)
	case *ast.CommClause:
		p.calls(n.Body)
	case *ast.GenDecl:
		return n.Tok != token.CONST
	}
	return true
}

// constant changes a whole number or a truth value that is written out.
func (p *planter) constant(e ast.Expr) {
	_, literal := e.(*ast.BasicLit)
	t, basic := p.types.TypeOf(e).(*types.Basic)
	switch text := p.source(e); {
	case basic && (text == "true" || text == "false"):
		p.wrap(e, "mutants.If("+p.site(e, "the constant is another")+", ", ")")
	case basic && literal && t.Info()&(types.IsInteger|types.IsUntyped) == types.IsInteger:
		p.wrap(e, fmt.Sprintf("mutants.Number[%s](%s, ", t, p.site(e, "the constant is another")),
			")")
	}
}

// arguments swaps the first two neighbours that are variables of one type.
func (p *planter) arguments(call *ast.CallExpr) {
	if slices.Contains(symmetric, called(call)) {
		return
	}
	for i := 1; i < len(call.Args); i++ {
		a, b := call.Args[i-1], call.Args[i]
		if p.variable(a) && p.variable(b) && p.source(a) != p.source(b) &&
			types.Identical(p.types.TypeOf(a), p.types.TypeOf(b)) {
			first := "mutants.First(" + p.site(call, "two arguments are swapped") + ", "
			p.wrap(a, first, ", "+p.source(b)+")")
			p.wrap(b, first, ", "+p.source(a)+")")
			return
		}
	}
}

// variable reports whether an expression is a variable or a field of one, which can be read twice.
func (p *planter) variable(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.Ident:
		_, is := p.types.Uses[e].(*types.Var)
		return is
	case *ast.SelectorExpr:
		return p.variable(e.X) && p.variable(e.Sel)
	}
	return false
}

// symmetric are functions to which the order of their arguments does not matter.
var symmetric = []string{"min", "max", "Equal"}

// wording are functions that make the text of a message.
var wording = []string{"Errorf", "Sprintf"}

// calls finds the calls among statements whose results nobody uses.
func (p *planter) calls(list []ast.Stmt) {
	for _, s := range list {
		e, ok := s.(*ast.ExprStmt)
		if !ok {
			continue
		}
		call, ok := e.X.(*ast.CallExpr)
		if ok && !slices.Contains(kept, called(call)) && !slices.Contains(telling, called(call)) {
			p.wrap(s, "if mutants.Call("+p.site(s, "the call is missing")+") { ", " }")
		}
	}
}

// kept are calls without which a program does not compile or hangs at once.
var kept = []string{
	"panic", "Lock", "Unlock", "RLock", "RUnlock", "Done", "Wait", "Go", "close", "cancel", "release",
}

// telling are calls that write to a log, count for statistics, or show how far some work is.
var telling = []string{"Debug", "Info", "Warn", "Error", "Add", "show"}

// tells reports whether a block only tells something.
func tells(b *ast.BlockStmt) bool {
	return !slices.ContainsFunc(b.List, func(s ast.Stmt) bool {
		e, ok := s.(*ast.ExprStmt)
		if !ok {
			return true
		}
		call, ok := e.X.(*ast.CallExpr)
		return !ok || !slices.Contains(telling, called(call))
	})
}

func called(c *ast.CallExpr) string {
	switch f := c.Fun.(type) {
	case *ast.Ident:
		return f.Name
	case *ast.SelectorExpr:
		return f.Sel.Name
	}
	return ""
}

// aboutError reports whether a condition only asks for an error. Whoever negates it ends nearly
// every request, which any run finds.
func aboutError(e ast.Expr) bool {
	b, ok := e.(*ast.BinaryExpr)
	if !ok || b.Op != token.NEQ && b.Op != token.EQL {
		return false
	}
	x, isName := b.X.(*ast.Ident)
	y, isNil := b.Y.(*ast.Ident)
	return isName && isNil && y.Name == "nil" && strings.HasSuffix(x.Name, "err")
}
