package inject

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/inject/powerloss"
)

// A LoopDisk is a node's disk that can lose power, see package powerloss.
type LoopDisk struct {
	Device string // the path of its loop device
	Number uint64 // of that device
	agent  *agentProcess
}

// AttachLoopDisk makes a disk through a connection to "shaper disk", which it owns. That process
// holds the device, so no other can replace it.
func AttachLoopDisk(ctx context.Context, conn io.ReadWriteCloser) (*LoopDisk, error) {
	d := &LoopDisk{agent: newAgentProcess(func(context.Context, ...string) (io.ReadWriteCloser, error) {
		return nil, errors.New("the connection to the container that keeps the disk was lost")
	})}
	d.agent.use(conn)

	reply, err := d.SendRequest(ctx, powerloss.Request{Op: powerloss.Attach})
	if d.Device, d.Number = reply.Device, reply.DeviceNumber; err != nil {
		d.Close()
		return nil, err
	}
	return d, nil
}

// SendRequest sends a request about the disk's device.
func (d *LoopDisk) SendRequest(ctx context.Context, q powerloss.Request) (_ powerloss.Reply, err error) {
	defer annotateError(&err, "loop device: %s", q.Op)
	q.Device = d.Device
	return askServer[powerloss.Reply](ctx, d.agent, q)
}

// Close disconnects from the shaper, which keeps the device attached.
func (d *LoopDisk) Close() { d.agent.close() }

//go:embed writes.sh
var writesScript string

// UndroppableWritesCommand returns the command of writes.sh, which lists what a power loss cannot
// drop. device is the number of the disk.
func UndroppableWritesCommand(since time.Time, device uint64) []string {
	seconds := fmt.Sprintf("%d.%09d", max(0, since.Unix()), since.Nanosecond())
	return bashCommand(writesScript, "writes.sh", seconds, strconv.FormatUint(device, 10), harness.KeyPrefixPattern)
}
