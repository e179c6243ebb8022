package scaffold

import (
	"context"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"cartwheel/harness/target"
)

// renderTargetFile returns a target file that suits the project.
func (p *project) renderTargetFile(ctx context.Context, client []targetField) (string, error) {
	fields, cluster := p.fieldsFromCompose(ctx)
	composed := true
	if source, found := p.fieldsFromSource(ctx); fields == nil || found && !cluster {
		if fields != nil {
			source = append(source, statedField("# compose", fields[0].value, "it has no cluster of the store"))
		}
		fields = source
		composed = false
	}

	model := unfilledField("promises",
		"the consistency model, such as linearizable, quorum or eventual; see docs/guides/YOUR-STORE.md")
	if p.keepsSiblings {
		model = guessedField("promises", "siblings", "the API has contexts; see docs/guides/YOUR-STORE.md")
	}
	return renderTemplate(targetTemplate, map[string]any{
		"Model":    model,
		"Name":     p.name,
		"Client":   client,
		"Composed": composed,
		"Fields":   fields,
	})
}

var (
	composeName  = regexp.MustCompile(`(?i)^(.*[-_.])?compose([-_.].*)?\.ya?ml$`)
	usualCompose = regexp.MustCompile(`^(docker-)?compose\.ya?ml$`)
)

// fieldsFromCompose returns the fields for the likeliest compose file, if there is any, and whether
// that may have several nodes. Other files start one node, or only tools such as a tracer.
func (p *project) fieldsFromCompose(ctx context.Context) (fields []targetField, cluster bool) {
	var clusters, unreadable, others []string
	for _, name := range p.filesMatching(composeName) {
		if strings.Contains(path.Base(name), ".override.") {
			continue
		}
		usual := usualCompose.MatchString(path.Base(name))
		tool := toolWord.MatchString(name)
		if usual {
			name = path.Dir(name) // which includes the override file
		}
		switch o, err := readComposeOutline(ctx, filepath.Join(p.dir, name)); {
		case err != nil && usual && !tool: // it may only lack a file such as .env
			unreadable = append(unreadable, name)
		case o.Nodes > 1 && (!tool || o.Image == "" || p.isNamedInImage(o.Image)): // not a rival's benchmark
			clusters = append(clusters, name)
		default:
			others = append(others, name)
		}
	}

	all := slices.Concat(clusters, unreadable, others)
	if len(all) == 0 {
		return nil, false
	}

	o, err := readComposeOutline(ctx, filepath.Join(p.dir, all[0]))
	file := guessedField("compose", yamlScalar(all[0]), "check that it has several nodes of the store")
	if err != nil {
		file.comment = `this compose file cannot be loaded; "cartwheel test" says why`
	} else if len(clusters) > 0 {
		file = fieldFromCandidates("compose", file.value, "it has several nodes", clusters)
	}
	if len(o.Monitoring) > 0 {
		file.value = "{files: [" + file.value + "], without: " + yamlCommand(o.Monitoring) + "}"
	}
	if o.Image != "" {
		file.comment += "; runs do not build its image " + o.Image
	}

	// A run finds the only port and the data directory by itself.
	port := statedField("# port", "8001", "the port for clients, if the nodes have several")
	if s3Port, found := p.s3Port(o); found && p.servesS3 {
		port = s3Port
	} else if len(o.Ports) > 1 || o.Roles != "" {
		port, _ = p.chooseClientPort(o.Ports, "the compose file")
	} else if names, im := p.dockerfiles(); len(o.Ports) == 0 && len(im.ports) > 1 {
		port, _ = p.chooseClientPort(im.ports, "EXPOSE in "+names[0])
	}

	data := statedField("# data", "/data", "the data directory, if the nodes have no volume or several; or none")
	fields = []targetField{file, port, data}
	if o.Roles != "" && !p.servesS3 { // the port of S3 shows which service is the gateway
		fields = append(fields, guessedField("roles", o.Roles,
			"clients call only a gateway; see docs/reference/COMPOSE.md#roles"))
	}
	return fields, len(all) > len(others)
}

// fieldsFromSource returns the fields that build and start a node, and whether it found a program.
func (p *project) fieldsFromSource(ctx context.Context) (fields []targetField, found bool) {
	mains := p.mainPackages()
	var known programFlags
	if len(mains) > 0 {
		known = p.flagsDefinedIn(mains[0])
	}

	program, found := p.programField(mains)
	names, im := p.dockerfiles()
	name := append(names, "")[0]
	if toolWord.MatchString(name) && (found || path.Dir(name) != ".") {
		fields = []targetField{statedField("# build", p.buildFieldValue(name, im), "not used: its name suggests a tool")}
		name, im = "", dockerfileStage{}
	}

	port, number := p.chooseClientPort(im.ports, "EXPOSE in "+name)
	if len(im.ports) == 0 && len(known.defaultPorts()) > 0 {
		port, number = p.chooseClientPort(known.defaultPorts(), "the default of a flag")
	} else if len(im.ports) == 0 {
		port, number = p.chooseClientPort(p.portsOfBuiltService(ctx), "the compose file")
	}

	data, dir := dataDirectory(name, im)
	arguments, hasPeers := known.nodeArguments(number, dir, p.readFile("README.md"))
	if name != "" && len(im.entrypoint)+len(im.command) != 1 { // the image does not run a bare program
		arguments, hasPeers = nil, false
	}

	port, data = chosenByArguments(port, strconv.Itoa(number), arguments), chosenByArguments(data, dir, arguments)
	last := []targetField{port, data}
	if !hasPeers {
		last = append(last, unfilledField("environment",
			"each node's name and its peers; delete this line if you put them into command or files"))
	}

	if name != "" {
		build := fieldFromCandidates("build", p.buildFieldValue(name, im), "a Dockerfile", names)
		if !build.guess && !usualDockerfile.MatchString(name) {
			build = guessedField("build", build.value, "check that this Dockerfile builds the store")
		}
		fields = append([]targetField{build}, commandFields(name, im, arguments)...)
		return append(fields, last...), true
	}

	command := guessedField("command", yamlCommand([]string{p.name}, arguments...), usualFlags)
	if program.value == cargoBuildFieldValue {
		command = guessedField("command", yamlCommand([]string{path.Base(p.cargoPrograms()[0])}),
			"add the arguments that a node needs")
	} else if program.name == "build" {
		command = statedField("# command", "[]", "what a node runs, if not the image's CMD")
	} else if len(arguments) == 0 {
		command.comment = "add the arguments that a node needs"
	}

	if fields = append(fields, program); program.name == "binary" {
		fields = append(fields,
			statedField("# rebuild", "make", "builds the binary of an older commit, with which a hunt compares"))
	}
	return append(append(fields, command), last...), found
}

// chosenByArguments gives an unfilled field a value, if the arguments tell the node to use that value.
func chosenByArguments(f targetField, value string, arguments []string) targetField {
	passes := func(argument string) bool { return strings.Contains(argument, value) }
	if f.value == target.Placeholder && slices.ContainsFunc(arguments, passes) {
		return statedField(f.name, value, "as in command")
	}
	return f
}

// portsOfBuiltService returns the ports of a compose file that builds the project.
func (p *project) portsOfBuiltService(ctx context.Context) []int {
	if o, err := readComposeOutline(ctx, p.dir); err == nil && (o.Image == "" || p.isNamedInImage(o.Image)) {
		return o.Ports
	}
	return nil
}

var usualDockerfile = regexp.MustCompile(`(?i)^((\.?docker|build|deploy)/)*(docker|container)file$`)

// programField returns the field that says what nodes run if there is no Dockerfile, and whether
// the project has such a program. mains are the project's main packages in Go.
func (p *project) programField(mains []string) (f targetField, found bool) {
	const static = `build it first; if it is linked dynamically, add an "image" with its libraries`
	crates, runtime := p.cargoPrograms(), p.requiredRuntime()
	hasServer := len(slices.DeleteFunc(slices.Concat(mains, crates), toolWord.MatchString)) > 0
	switch {
	case runtime != "" && !hasServer:
		return guessedField("build", ".", "the store needs an image with "+runtime+
			`: write a Dockerfile in this folder, or replace this line by "image: NAME"`), false
	case len(mains) > 0 && p.cgoFile() != "":
		return guessedField("binary", "./"+p.name, p.cgoFile()+` uses cgo, so "module" cannot build it: `+static), true
	case len(mains) > 0:
		local := strings.TrimSuffix("./"+mains[0], "/.")
		return fieldFromCandidates("module", yamlScalar(local), "a main package", mains), true
	case len(crates) > 0:
		for i := range crates {
			crates[i] = path.Base(crates[i])
		}
		return fieldFromCandidates("build", cargoBuildFieldValue, "builds the program "+crates[0], crates), true
	case exists(filepath.Join(p.dir, "go.mod")):
		return guessedField("module", ".", "no main package was found: name or write one"), false
	}
	return guessedField("binary", "./"+p.name, "an executable for Linux: "+static), false
}

const usualFlags = "the program's flags, with values that suit their names"

// buildFieldValue returns the value of the field build for a Dockerfile.
func (p *project) buildFieldValue(name string, im dockerfileStage) string {
	dir := p.dockerContextDir(name, im)
	if dir == p.dir && name == "Dockerfile" {
		return "."
	}
	// Neither call can fail, as all paths are absolute.
	file, _ := filepath.Rel(dir, filepath.Join(p.dir, name))
	dir, _ = filepath.Rel(p.dir, dir)
	return "{context: " + yamlScalar(dir) + ", dockerfile: " + yamlScalar(file) + "}"
}

// commandFields returns what an image runs, followed by the arguments that were guessed.
func commandFields(dockerfile string, im dockerfileStage, arguments []string) (fields []targetField) {
	if len(im.entrypoint) > 0 {
		fields = append(fields, statedField("entrypoint", yamlCommand(im.entrypoint), "ENTRYPOINT in "+dockerfile))
	}
	command := statedField("# command", "[]", "further arguments")
	switch words := len(im.entrypoint) + len(im.command); {
	case words == 0:
		command.comment = dockerfile + " has no CMD, so the CMD of its base image runs"
	case len(arguments) > 0:
		command = guessedField("command", yamlCommand(im.command, arguments...), usualFlags)
	case len(im.command) > 0:
		command = statedField("command", yamlCommand(im.command), "CMD in "+dockerfile)
	}
	return append(fields, command)
}

var dataWord = regexp.MustCompile(`(?i)data|storage|db|/var/lib/`)

// dataDirectory returns a volume of the image, or else a directory that a variable names. Otherwise
// the field is unfilled, and the directory is one that a flag can choose.
func dataDirectory(dockerfile string, im dockerfileStage) (targetField, string) {
	var likely, others []string
	for _, dir := range im.volumes {
		if dataWord.MatchString(dir) {
			likely = append(likely, path.Join("/", dir))
		} else {
			others = append(others, path.Join("/", dir))
		}
	}

	if all := append(likely, others...); len(all) > 0 {
		return fieldFromCandidates("data", yamlScalar(all[0]), "VOLUME in "+dockerfile, all), all[0]
	}

	for _, name := range slices.Sorted(maps.Keys(im.variables)) {
		dir := im.variables[name]
		if dataWord.MatchString(name) && path.IsAbs(dir) && path.Ext(dir) == "" {
			return guessedField("data", yamlScalar(dir), name+" in "+dockerfile), dir
		}
	}
	return unfilledField("data", "the directory in which a node keeps its data, or none if it has no disk"), "/data"
}
