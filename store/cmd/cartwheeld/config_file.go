package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"cartwheel/internal/yamlfile"
	"cartwheel/store/spelling"
)

// configFileErrorsMax limits the errors reported for one file. More than that suggest a wrong file.
const configFileErrorsMax = 20

// setFlagsFromFile sets flags that neither the command line nor the environment has set. The file
// is YAML, and its keys are the names of flags.
func setFlagsFromFile(f *pflag.FlagSet, file string) error {
	if file == "" {
		return nil
	}

	data, err := yamlfile.ReadFile(file)
	if err != nil {
		return fmt.Errorf("--config: %w", err)
	}

	root, err := yamlfile.Parse(data)
	if err != nil {
		return fmt.Errorf("--config %s: %w", file, err)
	}
	if root.Kind != yamlfile.Mapping && root.Kind != yamlfile.Null {
		return fmt.Errorf("--config %s: line %d: want names of flags with values, such as id: n1", file, root.Line)
	}

	var known []string
	f.VisitAll(func(flag *pflag.Flag) { known = append(known, flag.Name) })
	var errs []error
	for _, name := range root.Names {
		value := root.Values[name]
		if err := setFlagFromYAML(f, name, value, known); err != nil {
			errs = append(errs, fmt.Errorf("--config %s: line %d: %.80q: %w", file, value.Line, name, err))
		}
		if len(errs) == configFileErrorsMax {
			break
		}
	}
	return errors.Join(errs...)
}

// setFlagFromYAML sets a flag as if it were on the command line once for each of its values.
func setFlagFromYAML(f *pflag.FlagSet, name string, value *yamlfile.Node, known []string) error {
	flag := f.Lookup(name)
	if flag == nil || slices.Contains([]string{"config", "help", "version"}, name) {
		if near := spelling.Nearest(name, known); near != "" && flag == nil {
			return fmt.Errorf("there is no such flag: %s is meant?", near)
		}
		return errors.New("there is no such flag for a file")
	}
	if flag.Changed {
		return nil
	}

	values := []string{value.Text}
	if value.Kind != yamlfile.Scalar {
		values = nil
		if value.Decode(&values) != nil {
			return errors.New("want a value or a list of values")
		}
	}

	switch _, many := flag.Value.(pflag.SliceValue); {
	case !many && value.Kind == yamlfile.Null:
		return fmt.Errorf("it has no value: remove the line, or write %q with the quotes", value.Text)
	case !many && len(values) != 1:
		return fmt.Errorf("it has %d values, want one", len(values))
	}

	for _, text := range values {
		if flag.Value.Type() == "stringSlice" {
			// The flag would keep the spaces in "a, b", and drop all lines but the first.
			text = strings.Join(separator.Split(strings.TrimSpace(text), -1), ",")
		}
		if err := f.Set(name, text); err != nil {
			return err
		}
	}
	return nil
}

var separator = regexp.MustCompile(`\s*[,\n]\s*`)
