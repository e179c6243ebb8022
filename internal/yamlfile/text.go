package yamlfile

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	textunicode "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// normalizeEncoding converts a file to UTF-8 with Unix line ends and without a byte order mark.
func normalizeEncoding(data []byte) (string, error) {
	decoded, _, err := transform.Bytes(textunicode.BOMOverride(encoding.Nop.NewDecoder()), data)
	if err != nil {
		return "", fmt.Errorf("its encoding: %w", err)
	}

	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(decoded))
	n := 0
	for line := range strings.Lines(text) {
		n++
		if !utf8.ValidString(line) || strings.Contains(line, "\x00") {
			return "", errorAt(n, "it is not in UTF-8: save it as UTF-8")
		}
		for _, r := range line {
			if unicode.IsControl(r) && r != '\t' && r != '\n' {
				return "", errorAt(n, "the control character %q: write it as an escape in double quotes", string(r))
			}
		}
	}
	return text, nil
}

// dashPlaceholder stands in for a "-" that the parser would reject, while the parser runs. It is a
// Unicode noncharacter, which is reserved for such internal use.
const dashPlaceholder = "\ufdd0"

var (
	dashReplacer = strings.NewReplacer("-,", dashPlaceholder+",",
		"-]", dashPlaceholder+"]", "-}", dashPlaceholder+"}")
	versionDirective = regexp.MustCompile(`\A((?:[ \t]*(?:#.*)?\n)*%YAML[ \t]+1\.)2`)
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
