package reach

import (
	"bytes"
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/tools/cover"
)

// reasonNotLinkedInSim is the reason for code that only the commands contain, and the simulation
// never links.
const reasonNotLinkedInSim = "is part of the commands, which run only in containers"

// unreachedReasons explain why a randomized search does not reach some code. Each pattern is
// matched against "FILE FUNCTION: the block's source", and the first match wins.
var unreachedReasons = []struct {
	pattern *regexp.Regexp
	why     string
}{
	{
		regexp.MustCompile(`^store/(cmd|build|machine|manual|metrics|spelling|credentials/certtest)/`),
		reasonNotLinkedInSim,
	},
	{
		regexp.MustCompile(`^store/(clock/followed|storage/(group|pace|release))\.go|^\S+ ` +
			`(Dial\w*|beginAnywhere|straight|[oO]penPebble|RestoreBackup|copyDir|copyFile|Engines):`),
		"needs real sockets, clocks or files, or a flag that only the daemon has",
	},
	{
		regexp.MustCompile(`^\S+ (withDefaults|[vV]alidate|Parse\w+):`),
		"parses or validates options, which are always valid in a hunt",
	},
	{regexp.MustCompile(`^\S+ (String|Error|Unwrap):`), "formats a message"},
	{
		regexp.MustCompile(`^store/storage/(damage|halt|leaves|mend|quarantine|rot|tables|tree\w*)\.go`),
		"needs a disk that fails at one specific point",
	},
	{regexp.MustCompile(`(?s): .*\breturn\b.*(\berr\b|Err)`), "returns an error that no run has caused there"},
}

func unreachedReason(text string) string {
	for _, r := range unreachedReasons {
		if r.pattern.MatchString(text) {
			return r.why
		}
	}
	return "needs a case that no run has generated"
}

// Rest compares the search's coverage with that of the unit tests in the checkout at root. It
// returns a summary, and a list of the blocks that only the tests reach, each with its reason.
func (m *Map) Rest(root string, tests []*cover.Profile) (summary string, list []byte, err error) {
	type blockPosition struct {
		file      string
		line, col int
	}

	hunted := map[blockPosition]bool{}
	for _, b := range m.blocks {
		hunted[blockPosition{b.file, b.StartLine, b.StartCol}] = b.Count > 0
	}

	all, both, left := 0, 0, map[string]int{}
	for _, p := range tests {
		file, counts := handwrittenStoreFile(p)
		if !counts {
			continue
		}

		describe, err := newBlockFormatter(root, file)
		if err != nil {
			return "", nil, fmt.Errorf("compare with unit tests: %w", err)
		}

		for _, b := range p.Blocks {
			if b.Count == 0 {
				continue
			}
			all += b.NumStmt
			why := unreachedReason(describe(b))
			if why != reasonNotLinkedInSim && hunted[blockPosition{file, b.StartLine, b.StartCol}] {
				both += b.NumStmt
				continue
			}
			left[why] += b.NumStmt
			list = fmt.Appendf(list, "%s:%d-%d: %s\n", file, b.StartLine, b.EndLine, why)
		}
	}

	lines := []string{fmt.Sprintf(
		"unit tests reach %d statements, and the hunt %d of them: %d %%, or %d %% without the commands",
		all, both, 100*both/max(all, 1), 100*both/max(all-left[reasonNotLinkedInSim], 1))}
	for _, why := range slices.SortedFunc(maps.Keys(left), func(a, b string) int {
		return cmp.Or(left[b]-left[a], cmp.Compare(a, b))
	}) {
		lines = append(lines, fmt.Sprintf("%6d  code that %s", left[why], why))
	}
	return strings.Join(lines, "\n"), list, nil
}

// newBlockFormatter returns a function that formats a block of the file for matching against
// reasons.
func newBlockFormatter(root, file string) (func(cover.ProfileBlock) string, error) {
	text, err := os.ReadFile(filepath.Join(root, file))
	if err != nil {
		return nil, err
	}

	files, lines := token.NewFileSet(), bytes.SplitAfter(text, []byte("\n"))
	parsed, err := parser.ParseFile(files, file, text, parser.SkipObjectResolution)
	return func(b cover.ProfileBlock) string {
		function := ""
		for _, d := range parsed.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && files.Position(f.Pos()).Line <= b.StartLine {
				function = f.Name.Name
			}
		}
		end := min(b.EndLine, len(lines)) // the file may have been edited meanwhile
		return fmt.Sprintf("%s %s: %s", file, function, slices.Concat(lines[min(b.StartLine-1, end):end]...))
	}, err
}
