package storeerror

import (
	"regexp"
	"strings"
)

var (
	missingPattern = regexp.MustCompile(`(?i)unconfigured table|ResourceNotFound|NoSuchBucket|` +
		`(unknown|no such) (keyspace|table|bucket|database|key:)|class \S+: .*\b404\b|` +
		`(keyspace|table|relation|bucket|database|stream|collection)\b.*` +
		`(does ?n.t exist|not found)`)
	transientPattern = regexp.MustCompile(`(?i)time.?out|timed out|deadline|cancel|connect|refused|reset|` +
		`\bEOF\b|broken pipe|closed|unreachable|no route|exit|unavailable|not available|` +
		`loading|starting|initiali[sz]|ready|not yet|recover|replay|restor|bootstrap|sync|leader|` +
		`primary|master|quorum|majority|replicas|respon|clusterdown|read.?only|busy|overload|` +
		`too many|try ?again|retry|temporar|\b50[234]\b`)
	readOnlyPattern = regexp.MustCompile(`(?i)read.?only`)
	refusedPattern  = regexp.MustCompile(`(?i)refused`)
	digits          = regexp.MustCompile(`\d+`)
)

// IsMissingSchema reports whether an error says that a keyspace, table, bucket or the like does not
// exist.
func IsMissingSchema(text string) bool { return missingPattern.MatchString(text) }

// CommonPermanentError returns the error that all texts have in common, if it is an answer of the
// store that does not suggest trying again. Otherwise it returns "". Numbers may differ, as in
// addresses.
func CommonPermanentError(texts ...string) (common string) {
	for _, text := range texts {
		text = strings.TrimSpace(text)
		switch {
		case text == "", !IsMissingSchema(text) && transientPattern.MatchString(text):
			return ""
		case common == "":
			common = text
		case digits.ReplaceAllString(text, "") != digits.ReplaceAllString(common, ""):
			return ""
		}
	}
	return common
}

// IsReadOnly reports whether an error says that a node is read-only, and names no passing cause
// such as a lost quorum.
func IsReadOnly(text string) bool {
	rest := refusedPattern.ReplaceAllString(readOnlyPattern.ReplaceAllString(text, ""), "")
	return readOnlyPattern.MatchString(text) && !transientPattern.MatchString(rest)
}

var peersPattern = regexp.MustCompile(`(?i)quorum|majority|(not enough|insufficient|too few|no) ` +
	`(\w+ )?(replicas|nodes|peers|acks|responses)|\b(HTTP|status) 503\b`)

// IsLackOfPeers reports whether an error says that a node answers, but cannot reach enough others.
func IsLackOfPeers(text string) bool { return peersPattern.MatchString(text) }
