//go:build amd64 || arm64

package tracer

import (
	"cmp"
	"debug/buildinfo"
	"debug/elf"
	"debug/gosym"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/ianlancetaylor/demangle"

	"cartwheel/internal/rustname"
	"cartwheel/nemesis/inject/procfs"
)

// symbols are the functions of a program.
type symbols struct {
	file      os.FileInfo
	entry     uint64
	functions []function // empty if there are too few
}

type function struct {
	name    string
	address uint64
}

// functionsMin tells a program from a launcher, such as java, whose work is done elsewhere.
const functionsMin = 200

// busiestProgramSymbols returns the symbols of the program that has used the most processor time in
// the given processes, which passes over scripts that start a store. It reuses last if that is the
// program.
func busiestProgramSymbols(pids []int, last *symbols) *symbols {
	const userTime, systemTime = 14, 15
	cpuTime := func(pid int) uint64 { return procfs.StatField(pid, userTime) + procfs.StatField(pid, systemTime) }
	busiest := slices.MaxFunc(pids, func(a, b int) int {
		return cmp.Or(cmp.Compare(cpuTime(a), cpuTime(b)), cmp.Compare(a, b))
	})
	file, err := os.Open(procfs.Path(busiest, "exe"))
	if err != nil {
		return nil
	}
	defer func() { _ = file.Close() }()

	info, err := file.Stat()
	if err != nil {
		return nil
	}
	if last != nil && os.SameFile(info, last.file) && info.ModTime().Equal(last.file.ModTime()) &&
		info.Size() == last.file.Size() {
		return last
	}

	s := &symbols{file: info}
	if program, err := elf.NewFile(file); err == nil && program.Machine == elfMachine &&
		program.Class == elf.ELFCLASS64 {
		s.entry, s.functions = program.Entry, functionsIn(file, program)
	}
	return s
}

func functionsIn(file *os.File, program *elf.File) (all []function) {
	table, _ := program.Symbols() // a stripped program has none
	lines := cmp.Or(program.Section(".gopclntab"), program.Section(".data.rel.ro.gopclntab"))
	if len(table) == 0 && lines == nil {
		table, _ = program.DynamicSymbols()
	}

	for _, s := range table {
		if elf.ST_TYPE(s.Info) == elf.STT_FUNC && s.Section != elf.SHN_UNDEF && s.Size > 0 {
			all = append(all, function{s.Name, s.Value})
		}
	}

	if lines != nil && len(table) == 0 {
		all = goFunctions(program, lines)
	}
	if len(all) < functionsMin {
		return nil
	}
	if info, err := buildinfo.Read(file); err == nil {
		return projectFunctions(all, info.Main.Path)
	}
	return all
}

// goFunctions reads the table that a Go program keeps when it is stripped. Its addresses are
// relative to the start of the Go code. A breakpoint at a wrong one would corrupt the store, so
// the result is empty unless that start is certain. See pcHeader in Go's runtime/symtab.go.
func goFunctions(program *elf.File, lines *elf.Section) (all []function) {
	const go118, go120, textStart = 0xfffffff0, 0xfffffff1, 24
	data, err := lines.Data()
	text := program.Section(".text")
	if err != nil || text == nil || len(data) < textStart+8 {
		return nil
	}

	start, certain := text.Addr, true // older tables have absolute addresses
	if magic := program.ByteOrder.Uint32(data); magic == go118 || magic == go120 {
		stated := program.ByteOrder.Uint64(data[textStart:])
		start, certain = cmp.Or(stated, start), stated != 0
	}

	table, err := gosym.NewTable(nil, gosym.NewLineTable(data, start))
	if err != nil {
		return nil
	}

	for _, f := range table.Funcs {
		certain = certain || f.Entry == program.Entry && strings.HasPrefix(f.Name, "_rt0_")
		all = append(all, function{f.Name, f.Entry})
	}

	if !certain {
		return nil
	}
	return all
}

// projectFunctions returns the functions of a Go program that its own project has written: those of
// the module's owner, as in github.com/OWNER. If the module is not known, these are all but Go's
// own libraries.
func projectFunctions(all []function, module string) []function {
	parts := strings.SplitN(module, "/", 3)
	owner := parts[0]
	if len(parts) == 3 && strings.HasPrefix(owner, "git") {
		owner += "/" + parts[1]
	}

	return slices.DeleteFunc(all, func(f function) bool {
		host, _, nested := strings.Cut(f.name, "/")
		switch {
		case strings.HasPrefix(f.name, "main."):
			return false
		case owner != "":
			return !strings.HasPrefix(f.name, owner+"/") && !strings.HasPrefix(f.name, owner+".")
		}
		return !nested || !strings.Contains(host, ".") || strings.ContainsAny(host, ":[(") ||
			strings.HasSuffix(host, "golang.org")
	})
}

// find returns the functions with a symbol's name. The symbol may come from another build, so if no
// function has exactly that name, find compares names without hashes, and then also without the
// generic arguments of Rust.
func (s *symbols) find(symbol string) (found []function) {
	if s == nil {
		return nil
	}

	for _, normalize := range []func(string) string{
		func(name string) string { return name },
		demangleWithoutHashes,
		func(name string) string { return rustname.Simplify(demangleWithoutHashes(name)) },
	} {
		wanted := normalize(symbol)
		for _, f := range s.functions {
			if normalize(f.name) == wanted {
				found = append(found, f)
			}
		}
		if len(found) > 0 {
			break
		}
	}
	return found
}

// buildSuffix matches what LLVM and GCC append to the symbols of local or specialized functions.
var buildSuffix = regexp.MustCompile(`\.(llvm|__uniq|lto_priv|isra|constprop)\.\d+`)

// demangleWithoutHashes demangles a symbol of Rust or C++, and removes the parts that depend on the
// build.
func demangleWithoutHashes(symbol string) string {
	return demangle.Filter(buildSuffix.ReplaceAllString(symbol, ""))
}

// randomFunctions returns random functions.
func (s *symbols) randomFunctions(r *rand.Rand) (chosen []function) {
	for range min(randomBreakpointsMax, 1+len(s.functions)/10) {
		chosen = append(chosen, s.functions[r.IntN(len(s.functions))])
	}
	return chosen
}
