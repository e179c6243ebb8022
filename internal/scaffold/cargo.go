package scaffold

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	cargoManifest = regexp.MustCompile(`^Cargo\.toml$`)
	tomlTable     = regexp.MustCompile(`(?m)^[ \t]*\[+ *`)
	tomlEntry     = regexp.MustCompile(`(?m)^[ \t]*(\w+)[ \t]*=[ \t]*["']?([^"'\s#]*)`)
	// inSrcBin matches the files that Cargo builds as programs, besides src/main.rs.
	inSrcBin = regexp.MustCompile(`^src/bin/([^/]+)(?:/main)?\.rs$`)
)

// cargoOutput is the directory, in a workspace, into which Cargo builds programs.
const cargoOutput = "target/release/"

// cargoPrograms returns the paths at which Cargo builds the project's Rust programs, the likeliest
// server first.
func (p *project) cargoPrograms() (programs []string) {
	for _, manifest := range p.named(cargoManifest) {
		workspace := path.Dir(manifest)
		for dir := workspace; dir != "."; {
			dir = path.Dir(dir)
			if strings.Contains(p.read(path.Join(dir, "Cargo.toml")), "[workspace") {
				workspace = dir
				break
			}
		}
		for _, name := range p.programsOfCrate(manifest) {
			programs = append(programs, "./"+path.Join(workspace, cargoOutput, name))
		}
	}
	sortLikeliest(programs)
	return programs
}

// programsOfCrate returns the names of the programs that a manifest declares, and of those that
// Cargo discovers ("Target auto-discovery" in the Cargo Book).
func (p *project) programsOfCrate(manifest string) (names []string) {
	var crate map[string]string
	var declaredFiles []string
	for _, table := range tomlTable.Split(p.read(manifest), -1) {
		entries := map[string]string{}
		for _, m := range tomlEntry.FindAllStringSubmatch(table, -1) {
			entries[m[1]] = m[2]
		}
		switch heading, _, _ := strings.Cut(table, "]"); strings.TrimSpace(heading) {
		case "package":
			crate = entries
		case "bin":
			names = append(names, entries["name"])
			declaredFiles = append(declaredFiles, path.Clean(entries["path"]))
		}
	}
	if crate == nil || crate["autobins"] == "false" {
		return names
	}
	for _, file := range p.files {
		file, inCrate := strings.CutPrefix(file, strings.TrimSuffix(manifest, "Cargo.toml"))
		name := crate["name"]
		if m := inSrcBin.FindStringSubmatch(file); m != nil {
			name = m[1]
		} else if file != "src/main.rs" {
			continue
		}
		if inCrate && !slices.Contains(declaredFiles, file) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}
