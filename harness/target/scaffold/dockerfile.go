package scaffold

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A dockerfileStage is what a Dockerfile states about its last stage.
type dockerfileStage struct {
	ports       []int // TCP
	volumes     []string
	entrypoint  []string
	command     []string
	variables   map[string]string
	copiedPaths []string // that any stage copies from the build context
	shell       []string // that runs commands in the shell form; nil: the default
	ownCommand  bool     // the command is not inherited from an earlier stage
}

var (
	dockerfileName     = regexp.MustCompile(`(?i)^(.*\.)?(docker|container)file([-_.].*)?$`)
	fromLine           = regexp.MustCompile(`(?im)^\s*FROM +(--\S+ +)*\S+( +AS +\S+)?\s*$`)
	commentLine        = regexp.MustCompile(`(?m)^[ \t]*#.*\n?`)
	lineContinuation   = regexp.MustCompile(`\\[ \t]*\r?\n`)
	instructionPattern = regexp.MustCompile(`^\s*(\w+)\s+(.*\S)`)
	hereDocument       = regexp.MustCompile(`(?:^|\s)<<-?["']?([A-Za-z_]\w*)`)
	assignmentPattern  = regexp.MustCompile(`(\w+)=("[^"]*"|'[^']*'|\S*)`)
)

// dockerfiles returns the project's Dockerfiles, and what the likeliest one states.
func (p *project) dockerfiles() ([]string, dockerfileStage) {
	names := slices.DeleteFunc(p.filesMatching(dockerfileName), func(name string) bool {
		return !fromLine.MatchString(p.readFile(name)) // such as dockerfile.py
	})
	if len(names) == 0 {
		return nil, dockerfileStage{}
	}
	return names, parseDockerfile(p.readFile(names[0]))
}

// parseDockerfile skips what it does not understand: "docker build" reports errors.
func parseDockerfile(text string) dockerfileStage {
	text = lineContinuation.ReplaceAllString(commentLine.ReplaceAllString(text, ""), "")
	im := dockerfileStage{variables: map[string]string{}}
	stages := map[string]dockerfileStage{}
	var stage, endOfDocument string
	var sources []string
	for line := range strings.Lines(text) {
		if endOfDocument != "" {
			if strings.TrimSpace(line) == endOfDocument {
				endOfDocument = ""
			}
			continue
		}

		m := instructionPattern.FindStringSubmatch(line)
		if m == nil {
			continue
		}

		name, rest := strings.ToUpper(m[1]), m[2]
		if hereDoc := hereDocument.FindStringSubmatch(rest); hereDoc != nil {
			endOfDocument = hereDoc[1]
			continue
		}

		words := slices.DeleteFunc(im.expandArguments(rest), func(word string) bool {
			return strings.HasPrefix(word, "--")
		})
		switch {
		case name == "FROM" && len(words) > 0:
			stages[stage] = im
			// A stage may declare an earlier ARG again without its value.
			variables := maps.Clone(im.variables)
			im = stages["as "+strings.ToLower(words[0])]
			im.variables, im.ownCommand = variables, false
			stage = strings.ToLower(strings.Join(words[1:], " "))
		case name == "COPY", name == "ADD":
			if len(words) > 1 && !strings.Contains(rest, "--from") && !strings.Contains(rest, "://") {
				sources = append(sources, words[:len(words)-1]...)
			}
		default:
			im.applyInstruction(name, rest)
		}
	}

	im.copiedPaths = sources
	return im
}

func (im *dockerfileStage) applyInstruction(name, rest string) {
	switch name {
	case "ARG", "ENV":
		if words := strings.Fields(rest); len(words) > 1 && !strings.Contains(words[0], "=") {
			rest = words[0] + "=" + words[1]
		}
		for _, m := range assignmentPattern.FindAllStringSubmatch(rest, -1) {
			im.variables[m[1]] = im.expandVariables(strings.Trim(m[2], `"'`))
		}
	case "EXPOSE":
		for _, word := range im.expandArguments(rest) {
			// Docker accepts [[IP:]HOST_PORT:]PORT[-PORT][/PROTOCOL], and ignores the host's part.
			ports, protocol, _ := strings.Cut(word[strings.LastIndex(word, ":")+1:], "/")
			first, _, _ := strings.Cut(ports, "-")
			tcp := protocol == "" || strings.EqualFold(protocol, "tcp")
			port := portNumber(first)
			if port != 0 && tcp && !slices.Contains(im.ports, port) {
				im.ports = append(im.ports, port)
			}
		}
	case "VOLUME":
		im.volumes = slices.Concat(im.volumes, im.expandArguments(rest))
	case "SHELL":
		im.shell = im.parseCommand(rest)
	case "ENTRYPOINT":
		im.entrypoint = im.parseCommand(rest)
		if !im.ownCommand { // as in BuildKit's dispatchEntrypoint
			im.command = nil
		}
	case "CMD":
		im.command, im.ownCommand = im.parseCommand(rest), true
	}
}

// expandArguments returns the arguments of an instruction, with the values of variables.
func (im *dockerfileStage) expandArguments(text string) []string {
	text = im.expandVariables(text)
	var words []string
	if json.Unmarshal([]byte(text), &words) == nil {
		return words
	}
	return strings.Fields(strings.ReplaceAll(text, `"`, ""))
}

func (im *dockerfileStage) expandVariables(text string) string {
	return os.Expand(text, func(name string) string {
		name, fallback, _ := strings.Cut(name, ":-")
		if value := im.variables[name]; value != "" {
			return value
		}
		return fallback
	})
}

// parseCommand reads the exec form or the shell form.
func (im *dockerfileStage) parseCommand(text string) []string {
	var words []string
	if json.Unmarshal([]byte(text), &words) == nil {
		return words
	}
	if im.shell != nil {
		return append(slices.Clone(im.shell), text)
	}
	return []string{"/bin/sh", "-c", text}
}

// portNumber returns 0 if the text is not a port.
func portNumber(text string) int {
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0
	}
	return int(port)
}

// dockerContextDir returns the directory, from that of a Dockerfile up to the repository's root,
// that has most of the files which it copies. If they are equal, as for "COPY . .", it is the
// project's.
func (p *project) dockerContextDir(dockerfile string, im dockerfileStage) string {
	countSources := func(dir string) (n int) {
		for _, source := range im.copiedPaths {
			if matches, _ := filepath.Glob(filepath.Join(dir, source)); len(matches) > 0 {
				n++
			}
		}
		return n
	}

	best := p.dir
	for dir := filepath.Dir(filepath.Join(p.dir, dockerfile)); ; dir = filepath.Dir(dir) {
		if countSources(dir) > countSources(best) {
			best = dir
		}
		if dir == p.root {
			return best
		}
	}
}
