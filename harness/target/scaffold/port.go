package scaffold

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
)

var (
	// localPort matches an address on the reader's machine, or a command that connects to one.
	localPort = regexp.MustCompile(`(?:(?:localhost|127\.0\.0\.1|0\.0\.0\.0):|redis-cli .*?-p |(?:telnet|nc) \S+ )(\d+)`)
	// grpcPort matches a flag or a variable such as --grpc-address=:9000.
	grpcPort = regexp.MustCompile(`(?i)grpc[-_]?(?:address|addr|port)[=: ]+(?:[\w.]*:)?(\d+)\b`)

	configFile = regexp.MustCompile(`\.(ya?ml|toml|conf|cfg|ini)$`)
	// portSetting matches a line such as "listen: 0.0.0.0:8102", or "port 7900".
	portSetting = regexp.MustCompile(`(?m)^[ \t]*([\w-]+)[ \t]*[:= ][ \t]*["']?(?:[\w.]*:)?(\d+)["']?[ \t]*(?:#.*)?\r?$`)
)

// chooseClientPort chooses the port for clients among those that a place states, or else among
// those of the README or of configuration files. It prefers the port that the README uses most,
// then the one on which most configuration files listen, and then one that is usual for HTTP.
// Without any, the field is unfilled, and the number is one that a flag can choose.
func (p *project) chooseClientPort(ports []int, place string) (targetField, int) {
	uses, configured := map[int]int{}, p.configuredPorts()
	readme, pattern := p.readFile("README.md"), localPort
	if p.servesGRPC && grpcPort.MatchString(readme) { // its other addresses are those of HTTP
		pattern = grpcPort
	}
	for _, m := range pattern.FindAllStringSubmatch(readme, -1) {
		uses[portNumber(m[1])]++
	}

	delete(uses, 0)
	unusual := func(port int) int {
		if port == 80 || port/1000 == 8 {
			return 0
		}
		return 1
	}

	likelier := func(a, b int) int {
		return cmp.Or(uses[b]-uses[a], configured[b]-configured[a], unusual(a)-unusual(b))
	}
	likeliest := func(counts map[int]int, place string) (targetField, int) {
		port := slices.MinFunc(slices.Sorted(maps.Keys(counts)), likelier)
		return guessedField("port", strconv.Itoa(port), "the port for clients, from "+place), port
	}

	switch {
	case len(ports) > 0:
		ports = slices.SortedStableFunc(slices.Values(ports), likelier)
		return fieldFromCandidates("port", strconv.Itoa(ports[0]), "the port for clients, from "+place, ports), ports[0]
	case len(uses) > 0:
		return likeliest(uses, "README.md")
	case len(configured) > 0:
		return likeliest(configured, "the configuration files")
	}
	return unfilledField("port", "the port on which a node serves clients"), 8001
}

// configuredPorts counts how often the project's configuration files tell the store to listen on
// each port. Settings for peers or metrics have other names, such as dyn_listen or webport.
func (p *project) configuredPorts() map[int]int {
	counts := map[int]int{}
	for _, name := range slices.DeleteFunc(p.filesMatching(configFile), toolWord.MatchString) {
		for _, m := range portSetting.FindAllStringSubmatch(p.readFile(name), -1) {
			if port := portNumber(m[2]); port != 0 && listenFlag.MatchString(m[1]) {
				counts[port]++
			}
		}
	}
	return counts
}
