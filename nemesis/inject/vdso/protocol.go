package vdso

import (
	"time"

	"cartwheel/harness"
)

// A Request tells [Serve] which skew the node's processes must have. It is idempotent.
type Request struct {
	Skew harness.Skew  `json:"skew"`
	ID   int           `json:"id"`  // changes when a skew begins
	Age  time.Duration `json:"age"` // how long ago it began
	// Roots are the node's processes if it has no container. Their descendants are included.
	Roots []int `json:"roots,omitempty"`
}

// A Reply has no Error if the expected bytes were read back from every process of the node.
type Reply struct {
	// Offset is measured in the witness, a child process of the server with the same patch.
	Offset time.Duration `json:"offset"`
	Error  string        `json:"error,omitempty"`
}

// IdleTimeout is how long [Serve] waits for a request before it removes a skew.
const IdleTimeout = 20 * time.Second
