package scaffold

import (
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"cartwheel/internal/plaintext"
)

var (
	cargoManifest = regexp.MustCompile(`^Cargo\.toml$`)
	tomlTable     = regexp.MustCompile(`(?m)^[ \t]*\[+ *`)
	tomlEntry     = regexp.MustCompile(`(?m)^[ \t]*(\w+)[ \t]*=[ \t]*["']?([^"'\s#]*)`)
	// inSrcBin matches the files that Cargo builds as programs, besides src/main.rs.
	inSrcBin = regexp.MustCompile(`^src/bin/([^/]+)(?:/main)?\.rs$`)
)

// cargoOutputDir is the directory, in a workspace, into which Cargo builds programs.
const cargoOutputDir = "target/release/"

const (
	cargoDockerfileName = "cartwheel.Dockerfile"
	// cargoBuildFieldValue is the value of the field build for a crate that has no Dockerfile. A
	// program that Cargo has built on this machine would need this machine's system and libraries.
	cargoBuildFieldValue = "{dockerfile: " + cargoDockerfileName + "}"
)

// writeCargoDockerfile writes the Dockerfile of [cargoBuildFieldValue], and keeps Cargo's output
// out of its context.
func (p *project) writeCargoDockerfile(dir string, done func(path string, kept bool)) error {
	workspace, program, _ := strings.Cut(p.cargoPrograms()[0], cargoOutputDir)
	text, err := renderTemplate(cargoDockerfile, map[string]string{
		"Manifest": plaintext.ShellWord(path.Join(workspace, "Cargo.toml")),
		"Program":  plaintext.ShellWord(program),
	})
	if err != nil {
		return err
	}

	if err := createIfAbsent(filepath.Join(dir, cargoDockerfileName), text, 0o666, done); err != nil {
		return err
	}
	return createIfAbsent(filepath.Join(dir, ".dockerignore"),
		path.Join(workspace, "target")+"\nresults\n", 0o666, done)
}

// cargoPrograms returns the paths at which Cargo builds the project's Rust programs, the likeliest
// server first.
func (p *project) cargoPrograms() (programs []string) {
	for _, manifest := range p.filesMatching(cargoManifest) {
		workspace := path.Dir(manifest)
		for dir := workspace; dir != "."; {
			dir = path.Dir(dir)
			if strings.Contains(p.readFile(path.Join(dir, "Cargo.toml")), "[workspace") {
				workspace = dir
				break
			}
		}
		for _, name := range p.programsOfCrate(manifest) {
			programs = append(programs, "./"+path.Join(workspace, cargoOutputDir, name))
		}
	}

	sortServersFirst(programs)
	return programs
}

// programsOfCrate returns the names of the programs that a manifest declares, and of those that
// Cargo discovers ("Target auto-discovery" in the Cargo Book).
func (p *project) programsOfCrate(manifest string) (names []string) {
	var crate map[string]string
	var declaredFiles []string
	for _, table := range tomlTable.Split(p.readFile(manifest), -1) {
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
