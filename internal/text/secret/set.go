package secret

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Prefix begins the names of the environment variables that hold secrets.
const Prefix = "CARTWHEEL_SECRET_"

const (
	stars = "***"
	// Shorter values occur by chance everywhere, so they stay in free text.
	maskedMin = 3
)

var (
	reference  = regexp.MustCompile(`\$\{(` + Prefix + `\w+)\}`)
	notAllowed = regexp.MustCompile(`[^A-Za-z0-9]+`)
)

// A Set holds the secrets of one run, by the names of their variables.
type Set map[string]string

// Load adds the variables to which texts refer. The error names those that are not set.
func (s Set) Load(lookup func(name string) (string, bool), texts ...string) error {
	var missing []string
	for _, match := range reference.FindAllStringSubmatch(strings.Join(texts, " "), -1) {
		if value, ok := lookup(match[1]); ok {
			s[match[1]] = value
		} else if !slices.Contains(missing, match[1]) {
			missing = append(missing, match[1])
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("secrets are not stored with a run; supply them again: export %s",
			strings.Join(missing, "=... ")+"=...")
	}
	return nil
}

// add returns the reference to a value. Equal values share a variable.
func (s Set) add(name, value string) string {
	for _, variable := range slices.Sorted(maps.Keys(s)) {
		if s[variable] == value {
			return "${" + variable + "}"
		}
	}
	base := Prefix + strings.ToUpper(notAllowed.ReplaceAllString(name, "_"))
	variable := base
	for i := 2; ; i++ {
		if _, taken := s[variable]; !taken {
			break
		}
		variable = base + "_" + strconv.Itoa(i)
	}
	s[variable] = value
	return "${" + variable + "}"
}

// within replaces the secrets inside of a text. The label names those that have no name.
func (s Set) within(label, text string) string {
	return replace(text, func(name, value string) string {
		return s.add(cmp.Or(name, label+"_password"), value)
	})
}

// Setting adds the secrets of a setting, and returns its value with references in their place.
func (s Set) Setting(name, value string) string {
	if secretName.MatchString(name) && hidden(name, value) {
		return s.add(name, value)
	}
	return s.within(name, value)
}

// Hide returns the value of a setting with "***" in place of its secrets.
func Hide(name, value string) string {
	return reference.ReplaceAllString(Set{}.Setting(name, value), stars)
}

// Command adds the secrets of a command, and returns its words with references in their place. An
// argument that equals a known secret is one, too.
func (s Set) Command(label string, words []string) []string {
	words = strings.Split(s.within(label, strings.Join(words, between)), between)
	known := slices.Collect(maps.Values(s))
	for i, word := range words {
		if i > 0 && len(word) >= maskedMin && slices.Contains(known, word) {
			words[i] = s.add(label, word)
		}
	}
	return words
}

// Reveal replaces references by their values.
func (s Set) Reveal(text string) string {
	return reference.ReplaceAllStringFunc(text, func(ref string) string {
		return s[ref[len("${"):len(ref)-len("}")]]
	})
}

// Mask replaces the secrets in a text by "***", also where they are escaped as in a URL or a quoted
// string.
func (s Set) Mask(text string) string {
	var forms []string
	for _, value := range s {
		quoted := strconv.Quote(value)
		decoded, _ := url.PathUnescape(value) // empty if it is not encoded like that
		forms = append(forms, value, quoted[1:len(quoted)-1], url.QueryEscape(value), decoded)
	}
	slices.SortFunc(forms, func(a, b string) int { // one may contain another
		return cmp.Or(cmp.Compare(len(b), len(a)), cmp.Compare(a, b))
	})
	for _, form := range slices.Compact(forms) {
		if len(form) >= maskedMin {
			text = strings.ReplaceAll(text, form, stars)
		}
	}
	return text
}

// Error returns err with a message that went through mask. Either may be nil.
func Error(err error, mask func(string) string) error {
	if err == nil || mask == nil {
		return err
	}
	if text := mask(err.Error()); text != err.Error() {
		return &masked{text, err}
	}
	return err
}

type masked struct {
	text string
	err  error
}

func (m *masked) Error() string { return m.text }
func (m *masked) Unwrap() error { return m.err }
