package optional

import "cartwheel/harness"

// A CommandWatcher is a nemesis that knows where its commands are running.
type CommandWatcher interface {
	// Running returns the node on which a command of a kind of fault is under way, or "".
	Running(kind string) harness.NodeID
}
