package powerloss

import (
	"time"

	"cartwheel/harness"
)

// The operations of a [Request].
const (
	Attach = "attach" // make the disk
	Clear  = "clear"  // delete all files
	Flush  = "flush"  // write everything to the disk
	Cut    = "cut"    // drop what has not been synced; nothing may write to the disk meanwhile
	// Recover waits until the disk is unmounted after a Cut, and replays its journal.
	Recover = "recover"
	// Shutdown only shuts the file system of Dir down, to test the safety checks of Cut.
	Shutdown = "shutdown"
)

// A Request is a line of JSON for [Serve].
type Request struct {
	Op     string `json:"op"`
	Device string `json:"device,omitempty"` // from the reply to Attach
	Dir    string `json:"dir,omitempty"`

	// Of Cut: changes of files count from Since. Unless Tear is 0, it is the seed that chooses the
	// unsynced data that is kept.
	Since time.Time `json:"since,omitzero"`
	Tear  uint32    `json:"tear,omitempty"`
}

// A Reply answers a [Request].
type Reply struct {
	// Of Attach: the path of the device, and its number as stat(2) reports it for the files.
	Device       string `json:"device,omitempty"`
	DeviceNumber uint64 `json:"device_number,omitempty"`

	// Cut says what the disk held before. Recover adds to that what it holds afterwards.
	Cut       harness.PowerCut `json:"cut,omitzero"`
	Unflushed bool             `json:"unflushed,omitempty"` // it got writes since Flush, but no flush
}
