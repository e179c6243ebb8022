package target

import (
	"maps"
	"slices"
	"strings"

	"cartwheel/harness/target/client/apiclient"
	"cartwheel/harness/target/thirdparty"
)

// checkClient validates the fields that say how clients talk to the store.
func (f *targetFile) checkClient(all *fieldProblems) {
	described := []string{apiclient.GRPC, apiclient.HTTP}
	names := slices.Concat(described, slices.Sorted(maps.Keys(builtinProtocols())))
	known := strings.Join(names, ", ")
	if len(names) == len(described) {
		known += " (the build tag nodrivers leaves out the others)"
	}

	all.require(len(f.Client) > 0 || f.Protocol != "", "client",
		"no client for the store: name a program, or one of the protocols %s", known)
	all.require(len(f.Client) == 0 || f.Protocol == "", "protocol", "set either client or protocol")
	all.require(f.Protocol == "" || slices.Contains(names, f.Protocol), "protocol",
		"unknown protocol %q: choose one of %s", f.Protocol, known)

	needsAPI := slices.Contains(described, f.Protocol)
	all.require(f.API != nil || !needsAPI, "protocol",
		"describe get and put in the field api: see docs/reference/API.md")
	all.require(f.API == nil || needsAPI || f.Protocol == apiclient.Redis, "api",
		"it needs one of the protocols grpc, http and redis")
	all.require(f.Functions == nil || len(f.Functions) > 0, "functions",
		"list the functions that the store has, such as [get, put]")
}

// clientProtocol returns how the clients of a valid file talk to the store.
func (f *targetFile) clientProtocol(dir string) (thirdparty.Protocol, error) {
	switch {
	case f.API != nil:
		return f.parseAPI(dir)
	case len(f.Client) == 0:
		return builtinProtocols()[f.Protocol], nil
	}

	for i, word := range f.Client {
		f.Client[i] = resolveSecrets(word)
	}
	return thirdparty.NewProgramProtocol(f.Client, dir), nil
}
