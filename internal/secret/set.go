package secret

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// EnvPrefix begins the names of the environment variables that hold secrets.
const EnvPrefix = "CARTWHEEL_SECRET_"

var (
	referencePattern = regexp.MustCompile(`\$\{(` + EnvPrefix + `\w+)\}`)
	notAllowed       = regexp.MustCompile(`[^A-Za-z0-9]+`)
)

// A Set holds the secrets of one run, by the names of their variables.
type Set map[string]string

// FromEnvironment returns a set that masks the secrets in the environment of this process. Scripts
// and clients inherit them, and may print them in any form. A value that is an ordinary word, such
// as "postgres", is left out, because it would be masked in every message.
func FromEnvironment() Set {
	s := Set{}
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		spans := findInURLs(value)
		if isSecretName(name) && name != "PWD" && name != "OLDPWD" && !isExistingPath(value) {
			spans = []secretSpan{{to: len(value)}}
		}
		for _, span := range withoutHarmless(value, spans) {
			if secret := value[span.from:span.to]; !plainWord.MatchString(secret) {
				s.AddForMasking(secret)
			}
		}
	}
	return s
}

func isExistingPath(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// Load adds the variables to which texts refer. The error names those that are not set.
func (s Set) Load(lookup func(name string) (string, bool), texts ...string) error {
	var missing []string
	for _, match := range referencePattern.FindAllStringSubmatch(strings.Join(texts, " "), -1) {
		if value, ok := lookup(match[1]); ok {
			s[match[1]] = value
		} else if !slices.Contains(missing, match[1]) {
			missing = append(missing, match[1])
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("secrets are read from environment variables: export %s",
			strings.Join(missing, "=... ")+"=...")
	}
	return nil
}

// add returns the reference to a value. Equal values share a variable.
func (s Set) add(name, value string) string {
	for _, variable := range slices.Sorted(maps.Keys(s)) {
		if s[variable] == value && strings.HasPrefix(variable, EnvPrefix) {
			return "${" + variable + "}"
		}
	}

	base := EnvPrefix + strings.ToUpper(notAllowed.ReplaceAllString(name, "_"))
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

// AddForMasking adds secrets that are only masked. They get no variable.
func (s Set) AddForMasking(values ...string) {
	for _, value := range values {
		s["="+value] = value // no variable has such a name
	}
}

// replaceWithReferences replaces the secrets at the spans of a text by references. The label names
// the variables of those that have no name.
func (s Set) replaceWithReferences(label, text string, spans []secretSpan) string {
	return replaceSecrets(text, spans, func(name, value string) string {
		return s.add(cmp.Or(name, label+"_password"), value)
	})
}

// findInSetting returns the secrets in the value of a setting.
func findInSetting(name, value string) []secretSpan {
	if isSecretName(name) || isLoginKeyword(name) && !ordinaryValue.MatchString(value) {
		return []secretSpan{{0, len(value), name}}
	}
	return findInCommand([]string{blankPlaceholders(value)}, 0, false)[0]
}

// ExtractFromSetting adds the secrets of a setting, and returns its value with references in their
// place.
func (s Set) ExtractFromSetting(name, value string) string {
	return s.replaceWithReferences(name, value, findInSetting(name, value))
}

// ExtractFromScript adds the secrets of a shell script or command line, and returns it with
// references in their place.
func (s Set) ExtractFromScript(label, script string) string {
	return s.replaceWithReferences(label, script, findInScript(blankPlaceholders(script), 0, false))
}

// Command adds the secrets of a command, and returns its words with references in their place. An
// argument that equals a known secret is replaced, too.
func (s Set) Command(label string, words []string) []string {
	out := make([]string, len(words))
	for i, word := range words {
		out[i] = blankPlaceholders(word)
	}

	for i, spans := range findInCommand(out, 0, false) {
		out[i] = s.replaceWithReferences(label, words[i], spans)
	}

	known := slices.Collect(maps.Values(s))
	for i, word := range out {
		if i > 0 && len(word) >= secretLengthMin && slices.Contains(known, word) {
			out[i] = s.add(label, word)
		}
	}
	return out
}

// FindInArguments returns the secrets within the arguments of this program, which an error about
// wrong usage may quote. It does not look at the names of flags: --key is a key of the store.
func FindInArguments(args []string) Set {
	s := Set{}
	for _, arg := range args {
		if _, value, ok := strings.Cut(arg, "="); ok && strings.HasPrefix(arg, "--") {
			arg = value
		}
		if name, value, ok := strings.Cut(arg, "="); ok && secretNamePattern.MatchString(name) {
			if value, _, _ = strings.Cut(value, ","); strongNamePattern.MatchString(name) {
				s.ExtractFromSetting(name, value)
			}
		} else if strings.Contains(arg, " ") {
			s.ExtractFromScript("argument", arg)
		} else {
			s.ExtractFromSetting("argument", arg)
		}
	}
	return s
}

// ExpandReferences replaces references by their values.
func (s Set) ExpandReferences(text string) string {
	return referencePattern.ReplaceAllStringFunc(text, func(ref string) string {
		return s[ref[len("${"):len(ref)-len("}")]]
	})
}

// RedactSetting returns the value of a setting with "***" in place of its secrets and references.
func RedactSetting(name, value string) string {
	return referencePattern.ReplaceAllString(Set{}.ExtractFromSetting(name, value), stars)
}

// RedactScript returns a shell script or command line with "***" in place of its secrets.
// References stay, because a shell can resolve them.
func RedactScript(script string) string {
	spans := findInScript(blankPlaceholders(script), 0, false)
	return replaceSecrets(script, spans, func(string, string) string { return stars })
}

// IsEnumSetting reports whether a setting with these values chooses among options, such as
// auth: [plain, digest], and so has no secret. A value "..." allows any other.
func IsEnumSetting(name string, values []string) bool {
	return len(values) > 1 && !slices.Contains(values, "...") && !strongNamePattern.MatchString(name) &&
		!slices.ContainsFunc(values, func(value string) bool { return RedactSetting("", value) != value })
}

// RedactValues returns the values that a setting may have, without their secrets.
func RedactValues(name string, values []string) []string {
	hidden := slices.Clone(values)
	for i, value := range values {
		if value != "..." && !IsEnumSetting(name, values) {
			hidden[i] = RedactSetting(name, value)
		}
	}
	return hidden
}
