package target

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"cartwheel/harness/bridge"
)

// commandWords are a command: a list, or a string that is split like a shell command.
type commandWords []string

// templateAction matches one action of a template. The strings in an action may contain "}}".
var templateAction = regexp.MustCompile("(?s)\\{\\{(?:\"(?:[^\"\\\\]|\\\\.)*\"|`[^`]*`|.)*?\\}\\}")

// UnmarshalText reads the string form. The spaces and quotes in a template's action belong to the
// action, unless the user has already escaped them as for a shell.
func (w *commandWords) UnmarshalText(line []byte) (err error) {
	*w, err = bridge.Split(string(line))
	if err == nil && !slices.ContainsFunc(*w, isBrokenTemplate) {
		return nil
	}

	var replacements []string
	hidden := templateAction.ReplaceAllStringFunc(string(line), func(text string) string {
		placeholder := fmt.Sprintf("{{action%d}}", len(replacements))
		replacements = append(replacements, placeholder, text)
		return placeholder
	})
	split, errHidden := bridge.Split(hidden)
	if errHidden != nil {
		return err // it quotes the user's own text
	}

	restore := strings.NewReplacer(replacements...)
	for i, word := range split {
		split[i] = restore.Replace(word)
	}

	if *w = split; slices.ContainsFunc(split, isBrokenTemplate) && !isBrokenTemplate(string(line)) {
		return errors.New("an {{if}} or a {{range}} must end in the argument in which it begins: " +
			"write the command as a list, or use sh -c '...'")
	}
	return nil
}

func isBrokenTemplate(text string) bool {
	_, err := nodeTemplateData{}.parseTemplate(text)
	return err != nil
}
