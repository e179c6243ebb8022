package target

import (
	"context"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/workloads/kv"
)

type (
	// A Run tells a store about a run: its workload, its settings and where output goes.
	Run = engine.Session
	// A Shell runs commands for nodes, usually in their containers.
	Shell = engine.Shell
	// NotReady is the error of a node that does not serve yet.
	NotReady = engine.NotReady

	// A Protocol is how clients talk to a store: Able says what they can do, and Open connects one.
	Protocol = thirdparty.Protocol
	// A Hello holds the addresses, workload and settings with which a client connects.
	Hello = thirdparty.Hello
	// A Prober is a cluster that can ask the store itself whether a node is ready.
	Prober = thirdparty.Prober
	// A Setting is an option of a store or of its clients: its Name, Values and Doc.
	Setting = thirdparty.Setting
)

// AnyValue as the last value of a setting allows every other one.
const AnyValue = thirdparty.AnyValue

// Defaults returns the default value of each setting, which is its first.
func Defaults(all []Setting) map[string]string { return thirdparty.DefaultSettings(all) }

// Program returns the protocol for a client program, see package bridge. The program starts in
// dir, or in the harness's working directory if dir is empty.
func Program(command []string, dir string) Protocol {
	return thirdparty.NewProgramProtocol(command, dir)
}

// Target returns the target that connects to the store's nodes in one run.
func (s Store) Target(r Run) harness.Target {
	if s.Connect != nil {
		r.Workload = kv.ForClients(r.Workload) // as clients know it
		return s.Connect(r)
	}
	return thirdparty.Store{
		Name: s.Name, Protocol: s.Protocol, Ready: templateCommand(s.Ready),
		Quiescent: templateCommand(s.Quiescent), Admin: s.Admin,
		Repair: s.repairHook(thirdparty.TemplateSettings(r.Terms)),
	}.Connect(r)
}

// templateCommand returns a command whose templates are filled for each node, or nil for no words.
func templateCommand(words []string) thirdparty.Command {
	if len(words) == 0 {
		return nil
	}
	return func(n harness.NodeID, members map[harness.NodeID]string, settings map[string]string) []string {
		return newNodeTemplateData(n, members, settings).renderAll(words...)
	}
}

// Clients returns a protocol for clients that the calling program implements in Go.
func Clients(able harness.Abilities, open func(ctx context.Context, h Hello) (harness.Client, error)) Protocol {
	return thirdparty.NewDriverProtocol(able, open)
}
