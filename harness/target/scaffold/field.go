package scaffold

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"cartwheel/harness/target"
)

// A targetField is a line of the target file.
type targetField struct {
	name    string
	value   string // in YAML
	comment string // where the value comes from
	guess   bool
}

func statedField(name, value, comment string) targetField {
	return targetField{name, value, comment, false}
}

func guessedField(name, value, comment string) targetField {
	return targetField{name, value, comment, true}
}

// unfilledField returns a field that the project does not state. The comment says what to write.
func unfilledField(name, comment string) targetField {
	return statedField(name, target.Placeholder, comment)
}

// fieldFromCandidates returns a field whose value is the first of some candidates, and a guess if
// it has rivals.
func fieldFromCandidates[T any](name, value, comment string, candidates []T) targetField {
	if len(candidates) == 1 {
		return statedField(name, value, comment)
	}
	others := strings.Trim(fmt.Sprint(candidates[1:min(len(candidates), 5)]), "[]")
	return guessedField(name, value, comment+"; others: "+others)
}

// guessPrefix begins the comment of a guess.
const guessPrefix = "guess: "

func (f targetField) String() string {
	if f.comment == "" {
		return strings.TrimRight(f.name+": "+f.value, " ")
	}

	comment := strings.Join(strings.Fields(f.comment), " ") // names of files may have line breaks
	if f.guess {
		comment = guessPrefix + comment
	}
	return fmt.Sprintf("%-26s # %s", f.name+": "+f.value, comment)
}

var plainScalar = regexp.MustCompile(`^(--)?[\w./][\w./=-]*$`)

func yamlScalar(text string) string {
	switch quoted := strconv.Quote(text); {
	case plainScalar.MatchString(text) && !strings.EqualFold(text, "null"):
		return text
	case strings.ReplaceAll(quoted, `\"`, `"`) == `"`+text+`"` && !strings.Contains(text, "'"):
		return "'" + text + "'"
	default:
		return quoted
	}
}

// yamlCommand returns the words of a project's command, which are no templates, and then ours in
// YAML.
func yamlCommand(literal []string, templates ...string) string {
	var items []string
	for _, word := range literal {
		items = append(items, yamlScalar(strings.ReplaceAll(word, "{{", `{{"{{"}}`)))
	}
	for _, word := range templates {
		items = append(items, yamlScalar(word))
	}
	return "[" + strings.Join(items, ", ") + "]"
}

// A Line is a line of a target file that needs the user's attention.
type Line struct {
	Number  int    // from 1
	Field   string // with its value
	Comment string
}

// linesToReview returns the lines of a target file that have a placeholder, and those that are marked
// as guesses.
func linesToReview(text string) (unfilled, guesses []Line) {
	for i, line := range strings.Split(text, "\n") {
		field, comment, _ := strings.Cut(strings.TrimSpace(line), " # ")
		field = strings.TrimSpace(field)
		if strings.Contains(field, target.Placeholder) && !strings.HasPrefix(field, "#") {
			unfilled = append(unfilled, Line{i + 1, field, comment})
		} else if reason, isGuess := strings.CutPrefix(comment, guessPrefix); isGuess {
			guesses = append(guesses, Line{i + 1, field, reason})
		}
	}
	return unfilled, guesses
}
