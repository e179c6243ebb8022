package yamlfile

import (
	"encoding/json"
	"regexp"
	"strings"
)

// dashPlaceholder stands in for a "-" that the parser would reject, while the parser runs. It is a
// Unicode noncharacter, which is reserved for such internal use.
const dashPlaceholder = "\ufdd0"

var (
	dashReplacer = strings.NewReplacer("-,", dashPlaceholder+",",
		"-]", dashPlaceholder+"]", "-}", dashPlaceholder+"}")
	versionDirective = regexp.MustCompile(`\A((?:[ \t]*(?:#[^\r\n]*)?[\r\n])*%YAML[ \t]+1\.)2`)
	surrogate        = regexp.MustCompile(`(?i)\\\\|\\ud[89ab][0-9a-f]{2}\\ud[c-f][0-9a-f]{2}`)
)

// rewriteForParser rewrites what other parsers and earlier releases accept, and this parser does
// not: the dash in [cat, -], the directive %YAML 1.2, and JSON's escapes of surrogate pairs.
func rewriteForParser(text string) string {
	if json.Valid([]byte(text)) { // elsewhere a backslash need not begin an escape
		return surrogate.ReplaceAllStringFunc(text, func(escape string) string {
			var char string
			if escape == `\\` || json.Unmarshal([]byte(`"`+escape+`"`), &char) != nil {
				return escape
			}
			return char
		})
	}
	return dashReplacer.Replace(versionDirective.ReplaceAllString(text, "${1}1"))
}
