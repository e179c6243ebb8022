package scaffold

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"text/template"
)

var (
	//go:embed cartwheel.yaml
	targetTemplate string
	//go:embed workflow.yml
	workflowTemplate string
	//go:embed cargo.Dockerfile
	cargoDockerfile string
)

// TargetFile is the name of the target file.
const TargetFile = "cartwheel.yaml"

// Options say what to write.
type Options struct {
	ClientProgram bool // write a client program, and do not describe the store's API
}

// A Result says what is left for the user to do. Its paths begin as the directory's does.
type Result struct {
	Target string
	Client string // "" if the target file has a built-in client, or another program
	// The lines of the target file that the user must fill in before it runs, and those to check.
	Unfilled, Guesses []Line
}

// Write creates the files for the project in a directory, and calls done for each. The workflow
// goes to the root of the repository. The files of an earlier call are kept, and if another file
// has the usual name, the new one gets a different name.
func Write(ctx context.Context, dir string, o Options, done func(path string, kept bool)) (Result, error) {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return Result{}, err
	}

	p, err := readProject(dir)
	if err != nil {
		return Result{}, err
	}

	r := Result{Target: filepath.Join(dir, TargetFile)}
	client := p.chooseLanguage()
	r.Client = client.clientPath(dir)
	name := filepath.Base(r.Client)
	var text string
	if exists(r.Target) {
		kept := readFileOrEmpty(r.Target)
		if !o.ClientProgram && !hasWord(kept, name) && !hasWord(kept, "./"+name) {
			r.Client = ""
		}
	} else {
		fields := client.targetFields(name)
		switch evidence := p.memcachedEvidence(); {
		case o.ClientProgram || exists(r.Client):
		case evidence != "":
			fields[0] = guessedField(fields[0].name, fields[0].value,
				"change its do() to the protocol of memcached, which has no built-in client; "+evidence)
		default:
			fields, r.Client = p.builtInClientFields(ctx), ""
		}
		if text, err = p.renderTargetFile(ctx, fields); err != nil {
			return r, err
		}
	}

	if err := createIfAbsent(r.Target, text, 0o666, done); err != nil {
		return r, err
	}
	r.Unfilled, r.Guesses = linesToReview(readFileOrEmpty(r.Target))

	if strings.Contains(text, "\nbuild: "+cargoBuildFieldValue) {
		if err := p.writeCargoDockerfile(dir, done); err != nil {
			return r, err
		}
	}
	if r.Client != "" {
		if err := createIfAbsent(r.Client, client.text, client.mode, done); err != nil {
			return r, err
		}
	}
	return r, writeWorkflow(ctx, p, dir, done)
}

// builtInClientFields returns the fields for the protocol that the project most likely serves.
func (p *project) builtInClientFields(ctx context.Context) []targetField {
	if fields := p.s3ClientFields(ctx); fields != nil {
		p.servesS3 = true
		return fields
	}

	if fields := p.redisClientFields(); fields != nil {
		return fields
	}

	services, skipped := p.keyValueServices()
	if len(services) > 0 && !keyRoute.MatchString(p.readFile("README.md")) {
		p.servesGRPC = true
		return append(p.grpcClientFields(services), skipped...)
	}

	if len(services) > 0 {
		skipped = append(skipped, guessedField("  # proto", yamlScalar(services[0].file),
			"skipped: the README lists HTTP routes, so probably only the nodes speak gRPC"))
	}
	return append(p.httpClientFields(), skipped...)
}

// chooseFileName returns the usual path, unless a file that is not ours has it. It then tries
// another name with the same directory and extension, and that name with numbers.
func chooseFileName(usual, other string, isOurs func(text string) bool) string {
	path := usual
	for n := 1; exists(path) && !isOurs(readFileOrEmpty(path)); n++ {
		name := other
		if n > 1 {
			name = fmt.Sprint(other, n)
		}
		path = filepath.Join(filepath.Dir(usual), name+filepath.Ext(usual))
	}
	return path
}

func hasWord(text, word string) bool {
	return regexp.MustCompile(`[\s"'=,\[]` + regexp.QuoteMeta(word) + `\b`).MatchString(text)
}

func createIfAbsent(path, text string, mode fs.FileMode, done func(path string, kept bool)) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}

	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if errors.Is(err, fs.ErrExist) {
		done(path, true)
		return nil
	} else if err != nil {
		return err
	}

	_, err = file.WriteString(text)
	if err := errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	done(path, false)
	return nil
}

func renderTemplate(text string, data any) (string, error) {
	t, err := template.New("").Delims("[[", "]]").Parse(text)
	if err != nil {
		return "", err
	}
	var filled bytes.Buffer
	err = t.Execute(&filled, data)
	return filled.String(), err
}
