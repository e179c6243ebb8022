package scaffold

import (
	"cmp"
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"cartwheel/harness/target/client/protoschema"
)

var (
	protoFile = regexp.MustCompile(`\.proto$`)

	getMethod    = methodPattern("get|read|fetch|retrieve|lookup|range")
	putMethod    = methodPattern("put|set|write|store|insert|upsert")
	deleteMethod = methodPattern("delete|del|remove")
	localMethod  = regexp.MustCompile(`(?i)^(local_?(get|read)|(get|read)_?local)$`)

	publicWord   = regexp.MustCompile(`(?i)client|coordinat|public|gateway|cluster`)
	internalWord = regexp.MustCompile(`(?i)replica|internal|peer|node|storage|admin|raw`)
)

// methodPattern matches methods such as Get, ClientGet and GetValue, but not ReplicaGet or GetRing.
func methodPattern(verbs string) *regexp.Regexp {
	return regexp.MustCompile(`(?i)^(client|coordinate|coordinator|kv|internal|raw)?_?(` + verbs + `)_?` +
		`(key|value|item|object|data|entry|record|request|rpc)?$`)
}

// A keyValueService is a gRPC service that reads and writes keys.
type keyValueService struct {
	file             string
	get, put, delete protoreflect.MethodDescriptor // delete may be nil
	getLocal         protoreflect.MethodDescriptor // of any service in the file; may be nil
}

// grpcClientFields returns the fields that describe the first of some services.
func (p *project) grpcClientFields(services []keyValueService) []targetField {
	var names []protoreflect.FullName
	for _, s := range services {
		names = append(names, s.get.Parent().FullName())
	}
	s := services[0]
	sent := findContextField(s.put.Input())
	answer, context := describeGetAnswer(s.get.Output(), sent)

	fields := []targetField{
		statedField("protocol", "grpc", ""),
		guessedField("api", "", "from the names in the .proto file; "+apiManual),
		fieldFromCandidates("  proto", yamlScalar(s.file), "has the service "+string(names[0]), slices.Compact(names)),
	}
	fields = slices.Concat(fields, describeFunction("get", s.get, nil, answer), describeFunction("put", s.put, context, nil))
	if s.delete != nil {
		fields = append(fields, describeFunction("delete", s.delete, context, nil)...)
	}
	if s.getLocal != nil {
		localAnswer, _ := describeGetAnswer(s.getLocal.Output(), sent)
		local := describeFunction("get-local", s.getLocal, nil, localAnswer)
		local[0] = guessedField(local[0].name, "", "remove it unless it reads only the node's own copy, on the port for clients")
		fields = append(fields, local...)
	}

	p.keepsSiblings = context != nil && slices.ContainsFunc(answer, func(f targetField) bool {
		return f.name == siblingsField
	})
	return fields
}

// keyValueServices returns the services of the project's .proto files, the likeliest first. It also
// says why it has skipped each other file that is broken or has a service.
func (p *project) keyValueServices() (all []keyValueService, skipped []targetField) {
	for _, file := range p.filesMatching(protoFile) {
		services, err := p.servicesInFile(file)
		all = append(all, services...)
		if err != nil && len(skipped) < skippedFilesListedMax {
			reason := strings.ReplaceAll(err.Error(), filepath.Join(p.dir, file), file)
			skipped = append(skipped, guessedField("  # proto", yamlScalar(file), "skipped: "+reason))
		}
	}

	slices.SortStableFunc(all, func(a, b keyValueService) int { return publicFirst(a.get, b.get) })
	return all, skipped
}

const skippedFilesListedMax = 3

func (p *project) servicesInFile(file string) (services []keyValueService, err error) {
	methods, err := protoschema.ReadFiles(filepath.Join(p.dir, file))
	if len(methods) == 0 {
		return nil, err
	}

	methods = slices.DeleteFunc(methods, func(m protoreflect.MethodDescriptor) bool {
		_, unusableErr := protoschema.Methods{m}.Find(protoschema.Name(m))
		if name := string(m.Name()); getMethod.MatchString(name) || putMethod.MatchString(name) {
			err = cmp.Or(err, unusableErr)
		}
		return unusableErr != nil || findTextField(m.Input(), keyName) == nil
	})
	slices.SortStableFunc(methods, publicFirst)

	var getLocal protoreflect.MethodDescriptor
	for _, m := range methods {
		if localMethod.MatchString(string(m.Name())) && findTextField(m.Output(), valueName) != nil {
			getLocal = m
		}
	}

	for _, get := range methods {
		put, remove := findBeside(get, methods, putMethod), findBeside(get, methods, deleteMethod)
		if getMethod.MatchString(string(get.Name())) && put != nil &&
			findTextField(put.Input(), valueName) != nil && findTextField(get.Output(), valueName) != nil {
			services = append(services, keyValueService{file, get, put, remove, getLocal})
		}
	}

	if len(services) > 0 {
		return services, nil
	}
	return nil, cmp.Or(err, errors.New("no service has methods named like Get and Put, with fields named like key and value"))
}

// publicFirst orders methods by whether their names suggest clients or other nodes as callers.
func publicFirst(a, b protoreflect.MethodDescriptor) int {
	rank := func(m protoreflect.MethodDescriptor) int {
		name := string(m.Parent().Name() + m.Name())
		return len(internalWord.FindAllString(name, 1)) - len(publicWord.FindAllString(name, 1))
	}
	return cmp.Compare(rank(a), rank(b))
}

// findBeside returns the first method of get's service that has such a name, or nil.
func findBeside(
	get protoreflect.MethodDescriptor, methods protoschema.Methods, name *regexp.Regexp,
) protoreflect.MethodDescriptor {
	for _, m := range methods {
		if m.Parent() == get.Parent() && name.MatchString(string(m.Name())) {
			return m
		}
	}
	return nil
}
