package scaffold

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"cartwheel/internal/target/protoschema"
)

var (
	protoFile = regexp.MustCompile(`\.proto$`)

	getMethod    = methodPattern("get|read|fetch|retrieve|lookup")
	putMethod    = methodPattern("put|set|write|store|insert|upsert")
	deleteMethod = methodPattern("delete|del|remove")

	publicWord   = regexp.MustCompile(`(?i)client|coordinat|public|gateway|cluster`)
	internalWord = regexp.MustCompile(`(?i)replica|internal|peer|node|storage|admin`)
)

// methodPattern matches methods such as Get, ClientGet and GetValue, but not ReplicaGet or GetRing.
func methodPattern(verbs string) *regexp.Regexp {
	return regexp.MustCompile(`(?i)^(client|coordinate|coordinator|kv)?_?(` + verbs + `)_?` +
		`(key|value|item|object|data|entry|record|request|rpc)?$`)
}

// A keyValueService is a gRPC service that reads and writes keys.
type keyValueService struct {
	file             string
	get, put, delete protoreflect.MethodDescriptor // delete may be nil
}

// grpcClientFields returns the fields that describe the project's likeliest gRPC service for
// clients, or nil if it has none.
func (p *project) grpcClientFields() []targetField {
	services := p.keyValueServices()
	if len(services) == 0 {
		return nil
	}

	var names []protoreflect.FullName
	for _, s := range services {
		names = append(names, s.get.Parent().FullName())
	}
	s := services[0]
	answer, context := describeGetAnswer(s.get.Output(), findContextField(s.put.Input()))

	fields := []targetField{
		statedField("protocol", "grpc", ""),
		guessedField("api", "", "from the names in the .proto file; "+apiManual),
		fieldFromCandidates("  proto", yamlScalar(s.file), "has the service "+string(names[0]), slices.Compact(names)),
	}
	fields = slices.Concat(fields, describeCall("get", s.get, nil), answer, describeCall("put", s.put, context))
	if s.delete != nil && (context == nil || findContextField(s.delete.Input()) != nil) {
		fields = append(fields, describeCall("delete", s.delete, context)...)
	}

	p.keepsSiblings = context != nil && slices.ContainsFunc(answer, func(f targetField) bool {
		return f.name == siblingsField
	})
	return fields
}

// keyValueServices returns the services of the project's .proto files, the likeliest first.
func (p *project) keyValueServices() (all []keyValueService) {
	for _, file := range p.filesMatching(protoFile) {
		methods, _ := protoschema.ReadFiles(filepath.Join(p.dir, file)) // a broken file says nothing
		methods = slices.DeleteFunc(methods, func(m protoreflect.MethodDescriptor) bool {
			_, err := protoschema.Methods{m}.Find(protoschema.Name(m))
			return err != nil || findTextField(m.Input(), keyName) == nil
		})
		slices.SortStableFunc(methods, publicFirst)

		for _, get := range methods {
			s := keyValueService{file, get, findBeside(get, methods, putMethod), findBeside(get, methods, deleteMethod)}
			if getMethod.MatchString(string(get.Name())) && s.put != nil &&
				findTextField(s.put.Input(), valueName) != nil && findTextField(get.Output(), valueName) != nil {
				all = append(all, s)
			}
		}
	}

	slices.SortStableFunc(all, func(a, b keyValueService) int { return publicFirst(a.get, b.get) })
	return all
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
