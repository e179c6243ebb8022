package reach

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"

	"golang.org/x/tools/cover"
)

const modulePrefix = "cartwheel/"

// A Map records which seed first reached each of the store's statements. The zero value is empty.
type Map struct {
	blocks []coverageBlock // by file and line
	corpus bytes.Buffer
}

// A coverageBlock is a basic block in a coverage profile.
type coverageBlock struct {
	cover.ProfileBlock
	file      string
	firstSeed uint64 // the first seed that reached it; valid if Count > 0
}

// handwrittenStoreFile returns a profile's file relative to the module root, and whether it is
// non-generated code of the store.
func handwrittenStoreFile(p *cover.Profile) (file string, ok bool) {
	file = strings.TrimPrefix(p.FileName, modulePrefix)
	return file, strings.HasPrefix(file, "store/") && !strings.HasSuffix(file, ".pb.go")
}

// Add records a seed's coverage. All profiles must come from the same program. If the seed reached
// new code, Add appends the command that repeats it to the corpus, and returns true.
func (m *Map) Add(seed uint64, command string, profiles []*cover.Profile) bool {
	i, fresh := 0, 0
	for _, p := range profiles {
		file, counts := handwrittenStoreFile(p)
		if !counts {
			continue
		}
		for _, b := range p.Blocks {
			ran := b.Count > 0
			if b.Count = 0; i == len(m.blocks) {
				m.blocks = append(m.blocks, coverageBlock{ProfileBlock: b, file: file})
			}
			if known := &m.blocks[i]; ran && known.Count == 0 {
				known.Count, known.firstSeed = 1, seed
				fresh += b.NumStmt
			}
			i++
		}
	}

	if fresh > 0 {
		fmt.Fprintf(&m.corpus, "%s # new statements: %d\n", command, fresh)
	}
	return fresh > 0
}

// Table formats the statement coverage of each package, lowest first, and the total.
func (m *Map) Table() string {
	type row struct {
		name         string
		reached, all int
	}

	var rows []*row
	total, named := &row{name: "all"}, map[string]*row{}
	for _, b := range m.blocks {
		name := path.Dir(b.file)
		if named[name] == nil {
			named[name] = &row{name: name}
			rows = append(rows, named[name])
		}
		for _, r := range []*row{named[name], total} {
			r.reached += b.Count * b.NumStmt
			r.all += b.NumStmt
		}
	}

	percentReached := func(r *row) int { return 100 * r.reached / max(r.all, 1) }
	slices.SortStableFunc(rows, func(x, y *row) int { return percentReached(x) - percentReached(y) })
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(w, "PACKAGE\tSTATEMENTS\tREACHED") // a Builder never fails
	for _, r := range append(rows, total) {
		_, _ = fmt.Fprintf(w, "%s\t%d\t%d %%\n", r.name, r.all, percentReached(r))
	}

	_ = w.Flush()
	return text.String()
}

// Write creates a folder with three files. lines.txt lists the seed that first reached each block,
// or "never". corpus.txt has the commands of the seeds that reached new code. cover.out is for "go
// tool cover -html".
func (m *Map) Write(dir string) error {
	var lines []byte
	profile := []byte("mode: set\n")
	for _, b := range m.blocks {
		reachedBy := "never"
		if b.Count > 0 {
			reachedBy = fmt.Sprint("seed ", b.firstSeed)
		}
		lines = fmt.Appendf(lines, "%s:%d-%d: %s\n", b.file, b.StartLine, b.EndLine, reachedBy)
		profile = fmt.Appendf(profile, "%s%s:%d.%d,%d.%d %d %d\n",
			modulePrefix, b.file, b.StartLine, b.StartCol, b.EndLine, b.EndCol, b.NumStmt, b.Count)
	}

	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("write coverage: %w", err)
	}

	return errors.Join(
		os.WriteFile(filepath.Join(dir, "lines.txt"), lines, 0o644),
		os.WriteFile(filepath.Join(dir, "corpus.txt"), m.corpus.Bytes(), 0o644),
		os.WriteFile(filepath.Join(dir, "cover.out"), profile, 0o644),
	)
}
