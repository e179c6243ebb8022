package scaffold

import (
	"context"
	"go/build"
	"path/filepath"
	"regexp"
	"strings"

	"cartwheel/internal/plaintext"
	"cartwheel/internal/yamlfile"
)

// writeWorkflow writes to the root of the repository, the only place where GitHub looks.
func writeWorkflow(ctx context.Context, p *project, dir string, done func(path string, kept bool)) error {
	below, err := filepath.Rel(p.root, p.dir)
	if err != nil {
		return err
	}
	if below != "." {
		dir = p.root
	}

	file := filepath.ToSlash(filepath.Join(below, "cartwheel.yaml"))
	arguments := "--target " + plaintext.ShellWord(file)
	if arguments != "--target "+file {
		arguments = yamlScalar(arguments)
	}

	path := chooseFileName(filepath.Join(dir, ".github/workflows/cartwheel.yml"), "cartwheel-"+p.name,
		func(text string) bool {
			return hasWord(text, file) || hasWord(text, "./"+file) || strings.Contains(text, arguments)
		})

	text, err := renderTemplate(workflowTemplate, map[string]any{
		"Arguments":  arguments,
		"Build":      workflowBuildCommand(p.readFile("cartwheel.yaml"), below),
		"Compares":   p.canBuildOldCommits(ctx),
		"Submodules": exists(filepath.Join(p.root, ".gitmodules")),
		"Name":       strings.TrimSuffix(filepath.Base(path), ".yml"),
	})
	if err != nil {
		return err
	}
	return createIfAbsent(path, text, 0o666, done)
}

var binaryField = regexp.MustCompile(`(?m)^binary: *['"]?([^#\n]*)`)

// workflowBuildCommand returns, in YAML, the command that builds the binary of a target file in the
// repository's directory dir. It returns "" for other target files, whose stores the runs build.
func workflowBuildCommand(target, dir string) string {
	binary := binaryField.FindStringSubmatch(target)
	if binary == nil {
		return ""
	}
	inRepository := func(parts ...string) string {
		return plaintext.ShellWord(filepath.ToSlash(filepath.Join(dir, filepath.Join(parts...))))
	}
	if workspace, _, ok := strings.Cut(binary[1], cargoOutputDir); ok {
		return yamlScalar("cargo build --release --workspace --manifest-path " + inRepository(workspace, "Cargo.toml"))
	}
	return yamlScalar("make -C "+inRepository()) + " # change this to the command that builds the binary"
}

// canBuildOldCommits reports whether the project's target file says how to build the store from the
// repository. Only then can a hunt have a commit as its baseline.
func (p *project) canBuildOldCommits(ctx context.Context) bool {
	root, err := yamlfile.Parse([]byte(p.readFile("cartwheel.yaml")))
	if err != nil {
		return false
	}

	if compose := root.Values["compose"]; compose != nil {
		if files := compose.Values["files"]; files != nil && len(files.Items) > 0 {
			compose = files.Items[0]
		}
		outline, err := readComposeOutline(ctx, filepath.Join(p.dir, compose.Text))
		return err != nil || outline.Image == "" // the file may only lack its .env
	}

	if root.Values["binary"] != nil {
		return root.Values["rebuild"] != nil
	}
	module := root.Values["module"]
	return root.Values["build"] != nil || module != nil && build.IsLocalImport(module.Text)
}
