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

// A textEdit replaces a part of a file.
type textEdit struct {
	from, to int
	text     string
}

// An instrumenter instruments one file with a run-time switch for each mutant.
type instrumenter struct {
	name  string
	text  []byte
	file  *token.File
	types *types.Info
	next  int
	sites []Site
	edits []textEdit
}

// instrumentFile returns the instrumented source of the file.
func (p *instrumenter) instrumentFile(f *ast.File) []byte {
	for _, d := range f.Decls {
		fn, ok := d.(*ast.FuncDecl)
		if ok && fn.Body != nil && !slices.Contains(unmutatedFuncs, fn.Name.Name) {
			ast.Inspect(fn.Body, p.visit)
		}
	}
	if len(p.sites) == 0 {
		return p.text
	}

	end := p.offset(f.Name.End())
	p.edits = append(p.edits, textEdit{end, end, `; import "cartwheel/store/mutants"`})
	slices.SortStableFunc(p.edits, func(a, b textEdit) int { return a.from - b.from })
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

func (p *instrumenter) offset(pos token.Pos) int { return p.file.Offset(pos) }

func (p *instrumenter) sourceText(n ast.Node) string {
	return strings.Join(strings.Fields(string(p.text[p.offset(n.Pos()):p.offset(n.End())])), " ")
}

// addSite records a mutation site and returns its number as text.
func (p *instrumenter) addSite(n ast.Node, what string) string {
	p.sites = append(p.sites, Site{
		ID: p.next, File: p.name, Line: p.file.Line(n.Pos()),
		What: what, Text: p.sourceText(n),
	})
	p.next++
	return strconv.Itoa(p.next - 1)
}

// wrapNode inserts text before and after a node. Wrappers that begin or end at the same position
// nest correctly: the outer one opens first and closes last.
func (p *instrumenter) wrapNode(n ast.Node, before, after string) {
	from, to := p.offset(n.Pos()), p.offset(n.End())
	p.edits = append(p.edits, textEdit{from, from, before})
	i := slices.IndexFunc(p.edits, func(e textEdit) bool { return e.from == to && e.to == to })
	if i < 0 {
		i = len(p.edits)
	}
	p.edits = slices.Insert(p.edits, i, textEdit{to, to, after})
}

var boundaryMutations = map[token.Token]string{
	token.LSS: "Less", token.LEQ: "AtMost", token.GTR: "More", token.GEQ: "AtLeast",
}

func (p *instrumenter) visit(n ast.Node) bool {
	if e, ok := n.(ast.Expr); ok && (p.types.Types[e].Value != nil || p.types.Types[e].IsType()) {
		p.mutateLiteral(e)
		return false
	}

	switch n := n.(type) {
	case *ast.CallExpr:
		if slices.Contains(formattingFuncs, calleeName(n)) || calleeName(n) == "make" {
			return false
		}
		p.addSwappedArgsMutant(n)
	case *ast.ExprStmt:
		return !hasOnlyReportingCalls(&ast.BlockStmt{List: []ast.Stmt{n}})
	case *ast.KeyValueExpr: // the key may have to be a constant
		ast.Inspect(n.Value, p.visit)
		return false
	case *ast.IfStmt:
		if n.Else == nil && hasOnlyReportingCalls(n.Body) {
			return false
		}
		if !isErrorCheck(n.Cond) {
			p.wrapNode(n.Cond, "mutants.If("+p.addSite(n.Cond, "the condition is negated")+", ", ")")
		}
	case *ast.BinaryExpr:
		if f := boundaryMutations[n.Op]; f != "" {
			p.wrapNode(n, "mutants."+f+"("+p.addSite(n, "the boundary is one off")+", ", ")")
			at := p.offset(n.OpPos)
			p.edits = append(p.edits, textEdit{at, at + len(n.Op.String()), ","})
		}
	case *ast.BlockStmt:
		p.addSkippedCallMutants(n.List)
	case *ast.CaseClause:
		p.addSkippedCallMutants(n.Body)
	case *ast.CommClause:
		p.addSkippedCallMutants(n.Body)
	case *ast.GenDecl:
		return n.Tok != token.CONST
	}
	return true
}

// mutateLiteral mutates an integer or boolean literal.
func (p *instrumenter) mutateLiteral(e ast.Expr) {
	_, literal := e.(*ast.BasicLit)
	t, basic := p.types.TypeOf(e).(*types.Basic)
	switch text := p.sourceText(e); {
	case basic && (text == "true" || text == "false"):
		p.wrapNode(e, "mutants.If("+p.addSite(e, "the constant is another")+", ", ")")
	case basic && literal && t.Info()&(types.IsInteger|types.IsUntyped) == types.IsInteger:
		p.wrapNode(e, fmt.Sprintf("mutants.Number[%s](%s, ", t, p.addSite(e, "the constant is another")), ")")
	}
}

// addSwappedArgsMutant swaps the first two adjacent arguments that are variables of the same type.
func (p *instrumenter) addSwappedArgsMutant(call *ast.CallExpr) {
	if slices.Contains(symmetricFuncs, calleeName(call)) {
		return
	}
	for i := 1; i < len(call.Args); i++ {
		a, b := call.Args[i-1], call.Args[i]
		if p.isVariable(a) && p.isVariable(b) && p.sourceText(a) != p.sourceText(b) &&
			types.Identical(p.types.TypeOf(a), p.types.TypeOf(b)) {
			first := "mutants.First(" + p.addSite(call, "two arguments are swapped") + ", "
			p.wrapNode(a, first, ", "+p.sourceText(b)+")")
			p.wrapNode(b, first, ", "+p.sourceText(a)+")")
			return
		}
	}
}

// isVariable reports whether an expression is a variable or a field, and so is safe to evaluate
// twice.
func (p *instrumenter) isVariable(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.Ident:
		_, ok := p.types.Uses[e].(*types.Var)
		return ok
	case *ast.SelectorExpr:
		return p.isVariable(e.X) && p.isVariable(e.Sel)
	}
	return false
}

// symmetricFuncs are functions to which the order of their arguments does not matter.
var symmetricFuncs = []string{"min", "max", "Equal"}

// formattingFuncs are functions that build the text of a message.
var formattingFuncs = []string{"Errorf", "Sprintf"}

// addSkippedCallMutants adds a mutant that skips the call for each statement that is only a call.
func (p *instrumenter) addSkippedCallMutants(list []ast.Stmt) {
	for _, s := range list {
		e, ok := s.(*ast.ExprStmt)
		if !ok {
			continue
		}
		call, ok := e.X.(*ast.CallExpr)
		if ok && !slices.Contains(unskippableCalls, calleeName(call)) &&
			!slices.Contains(reportingCalls, calleeName(call)) {
			p.wrapNode(s, "if mutants.Call("+p.addSite(s, "the call is missing")+") { ", " }")
		}
	}
}

// unskippableCalls are calls that are never skipped, because the program would not compile or would
// hang at once.
var unskippableCalls = []string{
	"panic", "Lock", "Unlock", "RLock", "RUnlock", "Done", "Wait", "Go", "close", "cancel", "release",
}

// reportingCalls are calls that only log, update statistics or report progress.
var reportingCalls = []string{"Debug", "Info", "Warn", "Error", "Add", "show"}

// hasOnlyReportingCalls reports whether a block consists only of calls to reporters.
func hasOnlyReportingCalls(b *ast.BlockStmt) bool {
	return !slices.ContainsFunc(b.List, func(s ast.Stmt) bool {
		e, ok := s.(*ast.ExprStmt)
		if !ok {
			return true
		}
		call, ok := e.X.(*ast.CallExpr)
		return !ok || !slices.Contains(reportingCalls, calleeName(call))
	})
}

func calleeName(c *ast.CallExpr) string {
	switch f := c.Fun.(type) {
	case *ast.Ident:
		return f.Name
	case *ast.SelectorExpr:
		return f.Sel.Name
	}
	return ""
}

// isErrorCheck reports whether a condition only compares an error with nil. Negating it would fail
// nearly every request, which is trivial to detect.
func isErrorCheck(e ast.Expr) bool {
	b, ok := e.(*ast.BinaryExpr)
	if !ok || b.Op != token.NEQ && b.Op != token.EQL {
		return false
	}
	x, isName := b.X.(*ast.Ident)
	y, isNil := b.Y.(*ast.Ident)
	return isName && isNil && y.Name == "nil" && strings.HasSuffix(x.Name, "err")
}
