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

const module = "cartwheel/"

// A Map has the store's statements, and who reached them. The zero value is empty.
type Map struct {
	blocks []block // by file and line
	corpus bytes.Buffer
}

// A block is some statements that run together.
type block struct {
	cover.ProfileBlock
	file  string
	first uint64 // seed; only if Count is above 0
}

// ofStore returns a profile's file from the module's root, and whether it is the store's own code.
func ofStore(p *cover.Profile) (file string, is bool) {
	file = strings.TrimPrefix(p.FileName, module)
	return file, strings.HasPrefix(file, "store/") && !strings.HasSuffix(file, ".pb.go")
}

// Add notes what a seed has reached. All profiles must be of one program. If anything was new, the
// command that repeats the seed goes into the corpus, and Add returns true.
func (m *Map) Add(seed uint64, command string, profiles []*cover.Profile) bool {
	i, fresh := 0, 0
	for _, p := range profiles {
		file, counts := ofStore(p)
		if !counts {
			continue
		}
		for _, b := range p.Blocks {
			ran := b.Count > 0
			if b.Count = 0; i == len(m.blocks) {
				m.blocks = append(m.blocks, block{ProfileBlock: b, file: file})
			}
			if known := &m.blocks[i]; ran && known.Count == 0 {
				known.Count, known.first = 1, seed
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

// Table shows the share of statements that ran: of each package, the least first, and of all.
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
	share := func(r *row) int { return 100 * r.reached / max(r.all, 1) }
	slices.SortStableFunc(rows, func(x, y *row) int { return share(x) - share(y) })
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(w, "PACKAGE\tSTATEMENTS\tREACHED") // a Builder takes all
	for _, r := range append(rows, total) {
		_, _ = fmt.Fprintf(w, "%s\t%d\t%d %%\n", r.name, r.all, share(r))
	}
	_ = w.Flush()
	return text.String()
}

// Write makes a folder with three files. lines.txt says of each block which seed reached it first,
// or "never". corpus.txt has the commands of the seeds that reached something new. cover.out is for
// "go tool cover -html".
func (m *Map) Write(dir string) error {
	var lines []byte
	profile := []byte("mode: set\n")
	for _, b := range m.blocks {
		by := "never"
		if b.Count > 0 {
			by = fmt.Sprint("seed ", b.first)
		}
		lines = fmt.Appendf(lines, "%s:%d-%d: %s\n", b.file, b.StartLine, b.EndLine, by)
		profile = fmt.Appendf(profile, "%s%s:%d.%d,%d.%d %d %d\n", module, b.file, b.StartLine,
			b.StartCol, b.EndLine, b.EndCol, b.NumStmt, b.Count)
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
