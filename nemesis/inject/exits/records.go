package exits

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"time"

	"cartwheel/harness/checker/crash"
)

const recordBytes = 64

// A record describes a process that has exited. Its ids are those of the container's namespace.
type record struct {
	pid, parent int
	name        string
	failure     string // see [crash.ChildFailureStatus]
}

// isFailureOfChild reports whether a process has failed whose parent is in the namespace. The
// parent of a status command is not.
func (r record) isFailureOfChild() bool { return r.failure != "" && r.parent != 0 }

// decodeRecords decodes the whole records in data, each a struct acct_v3 of acct(5).
func decodeRecords(data []byte) (all []record, err error) {
	const versionAt, statusAt, pidAt, parentAt, ageAt, nameAt = 1, 4, 16, 20, 28, 48
	const bigEndianFlag, tick = 0x80, 10 * time.Millisecond // ACCT_BYTEORDER and AHZ

	for ; len(data) >= recordBytes; data = data[recordBytes:] {
		if data[versionAt]&^bigEndianFlag != 3 {
			return nil, errors.New("the kernel lacks version 3 of process accounting")
		}

		word := func(at int) uint32 { return binary.NativeEndian.Uint32(data[at:]) }
		age := time.Duration(math.Float32frombits(word(ageAt))) * tick
		all = append(all, record{
			pid: int(word(pidAt)), parent: int(word(parentAt)),
			name:    printableName(data[nameAt:recordBytes]),
			failure: crash.ChildFailureStatus(int(word(statusAt)), age),
		})
	}
	return all, nil
}

func printableName(field []byte) string {
	name, _, _ := bytes.Cut(bytes.Clone(field), []byte{0})
	for i, c := range name {
		if c < '!' || c > '~' {
			name[i] = '_'
		}
	}
	if len(name) == 0 {
		return "_"
	}
	return string(name)
}

// descendsFromInit reports whether a process that has exited was below the container's first
// process. Health checks and hooks are not. Each of its ancestors must be among the processes that
// have exited, or else among the running descendants of the first process.
func (r record) descendsFromInit(exited []record, running []int) bool {
	for range len(exited) + 1 { // ids are reused, so there may be a cycle
		if r.parent == 1 || slices.Contains(running, r.parent) {
			return true
		}

		i := slices.IndexFunc(exited, func(other record) bool { return other.pid == r.parent })
		if i < 0 {
			break
		}
		r = exited[i]
	}
	return false
}
