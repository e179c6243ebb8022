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

// unmutatedFuncs are functions that only format text or check options. Runs always pass valid
// options, so they could not detect mutants there.
var unmutatedFuncs = []string{"String", "Error", "validate", "withDefaults"}

// An edit replaces a part of a file.
type edit struct {
	from, to int
	text     string
}

// A planter instruments one file with a run-time switch for each mutant.
type planter struct {
	name  string
	text  []byte
	file  *token.File
	types *types.Info
	next  int
	sites []Site
	edits []edit
}

// plant returns the instrumented source of the file.
func (p *planter) plant(f *ast.File) []byte {
	for _, d := range f.Decls {
		fn, ok := d.(*ast.FuncDecl)
		if ok && fn.Body != nil && !slices.Contains(unmutatedFuncs, fn.Name.Name) {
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

// site records a mutation site and returns its number as text.
func (p *planter) site(n ast.Node, what string) string {
	p.sites = append(p.sites, Site{
		ID: p.next, File: p.name, Line: p.file.Line(n.Pos()),
		What: what, Text: p.source(n),
	})
	p.next++
	return strconv.Itoa(p.next - 1)
}

// wrap inserts text before and after a node. Wrappers that begin or end at the same position nest
// correctly: the outer one opens first and closes last.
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
		if slices.Contains(formatters, called(n)) || called(n) == "make" {
			return false
		}
		p.arguments(n)
	case *ast.ExprStmt:
		return !onlyReports(&ast.BlockStmt{List: []ast.Stmt{n}})
	case *ast.KeyValueExpr: // the key may have to be a constant
		ast.Inspect(n.Value, p.visit)
		return false
	case *ast.IfStmt:
		if n.Else == nil && onlyReports(n.Body) {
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

// constant mutates an integer or boolean literal.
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

// arguments swaps the first two adjacent arguments that are variables of the same type.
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

// variable reports whether an expression is a variable or a field, and so is safe to evaluate
// twice.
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

// formatters are functions that build the text of a message.
var formatters = []string{"Errorf", "Sprintf"}

// calls adds a mutant that skips the call for each statement that is only a call.
func (p *planter) calls(list []ast.Stmt) {
	for _, s := range list {
		e, ok := s.(*ast.ExprStmt)
		if !ok {
			continue
		}
		call, ok := e.X.(*ast.CallExpr)
		if ok && !slices.Contains(kept, called(call)) &&
			!slices.Contains(reporters, called(call)) {
			p.wrap(s, "if mutants.Call("+p.site(s, "the call is missing")+") { ", " }")
		}
	}
}

// kept are calls that are never skipped, because the program would not compile or would hang at
// once.
var kept = []string{
	"panic", "Lock", "Unlock", "RLock", "RUnlock", "Done", "Wait", "Go", "close", "cancel", "release",
}

// reporters are calls that only log, update statistics or report progress.
var reporters = []string{"Debug", "Info", "Warn", "Error", "Add", "show"}

// onlyReports reports whether a block consists only of calls to reporters.
func onlyReports(b *ast.BlockStmt) bool {
	return !slices.ContainsFunc(b.List, func(s ast.Stmt) bool {
		e, ok := s.(*ast.ExprStmt)
		if !ok {
			return true
		}
		call, ok := e.X.(*ast.CallExpr)
		return !ok || !slices.Contains(reporters, called(call))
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

// aboutError reports whether a condition only compares an error with nil. Negating it would fail
// nearly every request, which is trivial to detect.
func aboutError(e ast.Expr) bool {
	b, ok := e.(*ast.BinaryExpr)
	if !ok || b.Op != token.NEQ && b.Op != token.EQL {
		return false
	}
	x, isName := b.X.(*ast.Ident)
	y, isNil := b.Y.(*ast.Ident)
	return isName && isNil && y.Name == "nil" && strings.HasSuffix(x.Name, "err")
}
