package rustname

import (
	"regexp"
	"strings"
)

var (
	hash    = regexp.MustCompile(`::h[0-9a-f]{16}\b|\[[0-9a-f]{8,16}\]`)
	closure = regexp.MustCompile(`\{\{closure\}\}|\{closure#\d+\}`)
	// innermostBrackets matches angle brackets that contain no others, with the path before them.
	innermostBrackets = regexp.MustCompile(`[\pL\w:{}]*<[^<>]*>`)
)

// Simplify removes hashes, generic arguments, traits and the numbers of closures from the demangled
// names in a text. A method is named after its type, as in kv::Store::get.
func Simplify(text string) string {
	text = closure.ReplaceAllString(hash.ReplaceAllString(text, ""), "{closure}")
	text = strings.ReplaceAll(text, ") -> ", ") ") // the arrow of a function type closes no bracket

	for innermostBrackets.MatchString(text) {
		text = innermostBrackets.ReplaceAllStringFunc(text, stripGenericsAndTrait)
	}
	return text
}

func stripGenericsAndTrait(match string) string {
	path, inner, _ := strings.Cut(strings.TrimSuffix(match, ">"), "<")

	if block, isImpl := strings.CutPrefix(inner, "impl "); isImpl { // module::<impl Trait for Type>
		if _, typeName, hasTrait := strings.Cut(block, " for "); hasTrait {
			return typeName
		}
		return block
	}
	if path == "" { // <Type as Trait>
		typeName, _, _ := strings.Cut(inner, " as ")
		return typeName
	}
	return strings.TrimSuffix(path, "::") // Type<Argument>, or function::<Argument>
}
