package scaffold

import (
	"regexp"
	"slices"
)

// runtimes has the source files and manifests of each language whose programs need a runtime.
// The first row stands for the languages that compile to an executable.
var runtimes = []struct {
	name  string
	files *regexp.Regexp
}{
	{"", regexp.MustCompile(`\.(go|rs|c|cc|cpp|cxx|zig|hs|ml)$|^(go\.mod|Cargo\.toml|CMakeLists\.txt)$`)},
	{"Java", regexp.MustCompile(`\.(java|kts?|scala|clj|gradle|sbt)$|^(pom\.xml|deps\.edn)$`)},
	{"Elixir", regexp.MustCompile(`\.exs?$`)},
	{"Erlang", regexp.MustCompile(`\.erl$|^rebar\.config$`)},
	{".NET", regexp.MustCompile(`\.(cs|csproj|fsproj|sln)$`)},
	{"Python", regexp.MustCompile(`\.py$|^(pyproject\.toml|requirements\.txt|Pipfile)$`)},
	{"Ruby", regexp.MustCompile(`\.rb$|^Gemfile$`)},
	{"Node.js", regexp.MustCompile(`\.(m?js|ts)$|^package\.json$`)},
}

// requiredRuntime returns the runtime that most of the project's files need, such as Java, or "" if
// they need none. The files of tools and tests do not count.
func (p *project) requiredRuntime() (name string) {
	most := 0
	for _, r := range runtimes {
		if n := len(slices.DeleteFunc(p.filesMatching(r.files), toolWord.MatchString)); n > most {
			name, most = r.name, n
		}
	}
	return name
}
