package scaffold

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	goFile      = regexp.MustCompile(`\.go$`)
	packageMain = regexp.MustCompile(`(?m)^package main\b`)
	funcMain    = regexp.MustCompile(`(?m)^func main\(\)`)
	notBuilt    = regexp.MustCompile(`(?m)^//go:build (ignore|tools|mage)\b`)
	importsC    = regexp.MustCompile(`(?m)^import "C"`)
	isOptional  = regexp.MustCompile(`(?m)^//go:build `)
)

// cgoFile returns a file that every build of the project needs and that uses cgo, or "".
func (p *project) cgoFile() string {
	for _, name := range p.filesMatching(goFile) {
		if text := p.readFile(name); importsC.MatchString(text) && !isOptional.MatchString(text) &&
			!toolWord.MatchString(name) {
			return name
		}
	}
	return ""
}

// mainPackages returns the directories of the project's Go programs, the likeliest server first.
func (p *project) mainPackages() (dirs []string) {
	for _, name := range p.filesMatching(goFile) {
		text := p.readFile(name)
		if packageMain.MatchString(text) && funcMain.MatchString(text) &&
			!notBuilt.MatchString(text) && !slices.Contains(dirs, path.Dir(name)) {
			dirs = append(dirs, path.Dir(name))
		}
	}
	return dirs
}

// A programFlag is one that a Go program defines with package flag or pflag.
type programFlag struct {
	name         string
	numeric      bool
	defaultValue string
	usage        string
}

var (
	flagDefinition = regexp.MustCompile(`\.(String|Int|Uint)(?:Slice|\d+)?(?:Var)?(?:P\(` +
		`(?:&[\w.]+,\s*)?"([\w-]+)",\s*"\w?"|\((?:&[\w.]+,\s*)?"([\w-]+)"),\s*("[^"]*"|[^",]*),\s*"([^"]*)`)
	idFlag     = regexp.MustCompile(`(?i)^(node|(node|server)?[-_]?(id|name))$`)
	listenFlag = regexp.MustCompile(`(?i)^(http|api|client|grpc|listen|bind)?[-_]?(port|addr|address|listen|http)$`)
	dataFlag   = regexp.MustCompile(`(?i)^(dir|data|db|(data|db|storage)[-_]?(dir|path|file))$`)
	fileName   = regexp.MustCompile(`\w\.\w+$`)
)

type programFlags []programFlag

// flagsDefinedIn returns the flags that the files of a Go package define.
func (p *project) flagsDefinedIn(dir string) (all programFlags) {
	for _, name := range p.filesMatching(goFile) {
		if path.Dir(name) != dir || strings.HasSuffix(name, "_test.go") {
			continue
		}
		for _, m := range flagDefinition.FindAllStringSubmatch(p.readFile(name), -1) {
			all = append(all, programFlag{
				name: m[2] + m[3], numeric: m[1] != "String", defaultValue: strings.Trim(m[4], `"`), usage: m[5],
			})
		}
	}
	return all
}

// defaultPorts returns the default ports of the flags that say where to listen.
func (all programFlags) defaultPorts() (ports []int) {
	for _, f := range all {
		port := portNumber(f.defaultValue[strings.LastIndex(f.defaultValue, ":")+1:])
		if listenFlag.MatchString(f.name) && port != 0 && !slices.Contains(ports, port) {
			ports = append(ports, port)
		}
	}
	return ports
}

// nodeArguments returns a node's values for the flags whose names have a usual meaning, and
// whether they name its peers.
func (all programFlags) nodeArguments(port int, data, readme string) (words []string, hasPeers bool) {
	listens := false
	for _, f := range all {
		own := programFlags{f}.defaultPorts()
		var value any
		switch {
		case idFlag.MatchString(f.name) && f.numeric:
			value = "{{.Number}}"
		case idFlag.MatchString(f.name):
			value = "{{.Node}}"
		case peersFlag.MatchString(f.name) && f.peersTemplate(port, readme) != "":
			value, hasPeers = f.peersTemplate(port, readme), true
		case dataFlag.MatchString(f.name) && fileName.MatchString(f.defaultValue):
			value = path.Join(data, path.Base(f.defaultValue))
		case dataFlag.MatchString(f.name):
			value = data
		case !listenFlag.MatchString(f.name), listens, len(own) > 0 && own[0] != port:
			continue
		case strings.HasSuffix(strings.ToLower(f.name), "port") && !strings.Contains(f.defaultValue, ":"):
			value = port
			listens = true
		default:
			value = fmt.Sprintf("{{.Address}}:%d", port)
			listens = true
		}
		words = append(words, fmt.Sprintf("--%s=%v", f.name, value))
	}
	return words, hasPeers
}
