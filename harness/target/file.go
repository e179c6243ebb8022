package target

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// A file describes a store. docs/YOUR-STORE.md explains the fields.
type file struct {
	Name     string `yaml:"name"`
	About    string `yaml:"about"`
	Promises string `yaml:"promises"`

	Image       string            `yaml:"image"`
	Packages    []string          `yaml:"packages"`
	Module      string            `yaml:"module"`
	Program     string            `yaml:"program"`
	Nodes       int               `yaml:"nodes"`
	Least       int               `yaml:"least"`
	Entrypoint  words             `yaml:"entrypoint"`
	Command     words             `yaml:"command"`
	User        string            `yaml:"user"`
	Environment map[string]string `yaml:"environment"`
	Files       map[string]string `yaml:"files"`
	Port        int               `yaml:"port"`
	Data        string            `yaml:"data"`
	Pauses      string            `yaml:"pauses"`
	Ready       words             `yaml:"ready"`
	Once        []words           `yaml:"once"`
	Quiescent   words             `yaml:"quiescent"`
	Startup     string            `yaml:"startup"`
	Timeout     string            `yaml:"timeout"`
	Notice      string            `yaml:"notice"`
	Settle      string            `yaml:"settle"`

	Settings map[string][]string `yaml:"settings"`
	Meanings map[string]string   `yaml:"meanings"`
	Weaker   map[string]string   `yaml:"weaker"`

	Prepare   []string `yaml:"prepare"`
	Untried   bool     `yaml:"untried"`
	Published []struct {
		What   string `yaml:"what"`
		By     string `yaml:"by"`
		Source string `yaml:"source"`
		Test   string `yaml:"test"`
	} `yaml:"published"`

	Client   words  `yaml:"client"`
	Protocol string `yaml:"protocol"`
}

// words are a command: a list, or a string that is split like a shell command.
type words []string

// UnmarshalYAML accepts both forms.
func (w *words) UnmarshalYAML(unmarshal func(any) error) error {
	var line string
	if unmarshal(&line) == nil {
		split, err := split(line)
		*w = split
		return err
	}
	var list []string
	err := unmarshal(&list)
	*w = list
	return err
}

// ErrFile marks a file that does not describe a store.
var ErrFile = errors.New("this file describes no store")

// fileMax is the largest size in bytes. Such files are written by hand.
const fileMax = 1 << 20

// Read returns the store that a file describes. Errors name the line and the field.
func Read(name string) (Store, error) { return read(name, "") }

func read(name, version string) (Store, error) {
	f, err := os.Open(name)
	if err != nil {
		return Store{}, fmt.Errorf("%w: %w", ErrFile, err)
	}
	defer func() { _ = f.Close() }() // it was read only
	data, err := io.ReadAll(io.LimitReader(f, fileMax+1))
	if err != nil {
		return Store{}, fmt.Errorf("%w: %s: %w", ErrFile, name, err)
	}
	dir, err := filepath.Abs(filepath.Dir(name))
	if err != nil {
		return Store{}, fmt.Errorf("%w: %s: %w", ErrFile, name, err)
	}
	return parse(name, dir, version, data)
}

// parse returns the store that the file's contents describe. Paths of its client program are
// relative to dir.
func parse(name, dir, version string, data []byte) (Store, error) {
	fail := func(err error) (Store, error) {
		return Store{}, fmt.Errorf("%w: %s: %w", ErrFile, name, err)
	}
	if len(data) > fileMax {
		return fail(fmt.Errorf("it is longer than %d bytes", fileMax))
	}
	text, err := plain(data)
	if err != nil {
		return fail(err)
	}
	var f file
	if err := yaml.NewDecoder(bytes.NewReader(text), yaml.Strict()).Decode(&f); errors.Is(err,
		io.EOF) {
		return fail(errors.New("it is empty"))
	} else if err != nil {
		return fail(plainly(err))
	}
	if problems := f.problems(); len(problems) > 0 {
		return fail(located(text, problems))
	}
	return f.store(dir, version)
}

// plainly rewrites an error of the parser for users who do not know Go.
func plainly(err error) error {
	var t *yaml.TypeError
	if !errors.As(err, &t) || t.Token == nil || t.DstType == nil {
		return err
	}
	want := map[reflect.Kind]string{
		reflect.Int: "a whole number", reflect.String: "a text", reflect.Slice: "a list",
		reflect.Map: "names with values", reflect.Struct: "names with values",
	}[t.DstType.Kind()]
	return fmt.Errorf("line %d: %s: want %s", t.Token.Position.Line, t.Token.Value, want)
}

// plain converts a file to UTF-8 with Unix line ends. Editors may save it in UTF-16, with a byte
// order mark, or with other line ends.
func plain(data []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(encoding.Nop.NewDecoder()), data)
	if err != nil {
		return nil, fmt.Errorf("its encoding: %w", err)
	}
	if !utf8.Valid(text) || bytes.IndexByte(text, 0) >= 0 {
		return nil, errors.New("it is not in UTF-8: save it as UTF-8")
	}
	return bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), nil
}
