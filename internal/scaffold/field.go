package scaffold

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// A field is a line of the target file.
type field struct {
	name    string
	value   string // in YAML
	comment string // where the value comes from
	guess   bool
}

func stated(name, value, comment string) field { return field{name, value, comment, false} }

func guessed(name, value, comment string) field { return field{name, value, comment, true} }

// chosen returns a field whose value is the first of some candidates, and a guess if it has rivals.
func chosen[T any](name, value, comment string, candidates []T) field {
	if len(candidates) == 1 {
		return stated(name, value, comment)
	}
	others := strings.Trim(fmt.Sprint(candidates[1:min(len(candidates), 5)]), "[]")
	return guessed(name, value, comment+"; others: "+others)
}

func (f field) String() string {
	comment := strings.Join(strings.Fields(f.comment), " ") // names of files may have line breaks
	if f.guess {
		comment = "guess: " + comment
	}
	return fmt.Sprintf("%-26s # %s", f.name+": "+f.value, comment)
}

var plain = regexp.MustCompile(`^(--)?[\w./][\w./=-]*$`)

// scalar returns a text in YAML.
func scalar(text string) string {
	switch quoted := strconv.Quote(text); {
	case plain.MatchString(text) && !strings.EqualFold(text, "null"):
		return text
	case strings.ReplaceAll(quoted, `\"`, `"`) == `"`+text+`"` && !strings.Contains(text, "'"):
		return "'" + text + "'"
	default:
		return quoted
	}
}

// list returns the words of a project's command, which are no templates, and then ours in YAML.
func list(literal []string, templates ...string) string {
	var items []string
	for _, word := range literal {
		items = append(items, scalar(strings.ReplaceAll(word, "{{", `{{"{{"}}`)))
	}
	for _, word := range templates {
		items = append(items, scalar(word))
	}
	return "[" + strings.Join(items, ", ") + "]"
}
