package scaffold

import (
	"regexp"
	"strings"
)

// statedProtocol returns a pattern for the ways in which a README says that a store speaks the
// protocol of another. Many more stores only use that other store, or compare themselves with it.
func statedProtocol(names string) *regexp.Regexp {
	return regexp.MustCompile(strings.NewReplacer("NAME", "(?:"+names+")", " ", `\s+`).Replace(
		`(?i)\b(?:NAME(?:'s)? (?:(?:wire|text|ASCII) )?protocol|NAME(?:-| )compatible|speaks (?:the )?NAME|` +
			`(?:any|existing|standard) NAME clients?|compatible with (?:the )?NAME|drop-in replacement for NAME)\b`))
}

var (
	speaksRedis     = statedProtocol(`Redis|RESP[23]?`)
	speaksMemcached = statedProtocol(`memcached?`)
	redisExample    = regexp.MustCompile(`\bredis-cli\b`)
)

// redisClientFields returns the fields for the built-in Redis client, or nil unless the README says
// that the store speaks that protocol.
func (p *project) redisClientFields() []targetField {
	evidence := p.readmeStatement(speaksRedis, redisExample)
	if evidence == "" {
		return nil
	}
	return []targetField{
		guessedField("protocol", "redis", evidence+`; for other commands than GET and SET add "api"`),
		statedField("functions", "[get, put, delete]", "remove it if the store also has EVAL, sets, lists and counters"),
	}
}

// memcachedEvidence says why the store seems to speak only the protocol of memcached, or returns
// "".
func (p *project) memcachedEvidence() string {
	if p.redisClientFields() != nil {
		return ""
	}
	return p.readmeStatement(speaksMemcached)
}

// readmeStatement quotes the first match in the README. It returns "" without a match, or if the
// README also lists HTTP routes for keys.
func (p *project) readmeStatement(patterns ...*regexp.Regexp) string {
	readme := p.readFile("README.md")
	for _, pattern := range patterns {
		if words := pattern.FindString(readme); words != "" && !keyRoute.MatchString(readme) {
			return `README.md has "` + words + `"`
		}
	}
	return ""
}
