package client

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"cartwheel/store"
	"cartwheel/store/crdt"
	"cartwheel/store/version"
)

// AuthorsMax is the number of idle authors ([crdt.Author]) that a Client keeps for all keys
// together. Beyond that it forgets them, and each value that it changes again grows by a few bytes.
const AuthorsMax = 10_000

// An authorPool keeps the authors that no call is using. Each author makes a value larger for ever,
// so a key should have no more of them than it has concurrent writers. Forgetting an author is
// safe. Handing one out twice loses a change.
type authorPool interface {
	// take removes and returns an author of the key that fits, or returns the zero Author.
	take(key store.Key, fits func(crdt.Author) bool) crdt.Author
	keep(key store.Key, a crdt.Author)
}

func newAuthorPool(dir string) authorPool {
	if dir == "" {
		return &memoryAuthors{}
	}
	// Without one of these, copies of the directory are only told apart by the others.
	absolute, _ := filepath.Abs(dir)
	host, _ := os.Hostname()
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return fileAuthors{dir: dir, origin: fmt.Sprintf("%q %q %q", absolute, host, boot)}
}

// keepAuthor makes an author idle, if it has made a change.
func (c *Client) keepAuthor(key store.Key, a crdt.Author) {
	if a.Made > 0 {
		c.authors.keep(key, a)
	}
}

func (c *Client) newAuthor() (crdt.Author, error) {
	id, err := c.newWriteID()
	return crdt.Author{ID: version.Actor{
		Node:  binary.BigEndian.Uint64(id[:8]),
		Epoch: uint64(binary.BigEndian.Uint32(id[8:])),
	}}, err
}

// memoryAuthors is the authorPool of one client.
type memoryAuthors struct {
	mu    sync.Mutex
	idle  map[store.Key][]crdt.Author // the most recently used is last
	count int
}

func (m *memoryAuthors) take(key store.Key, fits func(crdt.Author) bool) crdt.Author {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, a := range slices.Backward(m.idle[key]) {
		if fits(a) {
			m.count--
			if m.idle[key] = slices.Delete(m.idle[key], i, i+1); len(m.idle[key]) == 0 {
				delete(m.idle, key)
			}
			return a
		}
	}
	return crdt.Author{}
}

func (m *memoryAuthors) keep(key store.Key, a crdt.Author) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.idle == nil || m.count >= AuthorsMax {
		m.idle, m.count = map[store.Key][]crdt.Author{}, 0
	}
	m.idle[key] = append(m.idle[key], a)
	m.count++
}

// fileAuthors is an authorPool that processes share. An idle author is the name of an empty file,
// and belongs to the process that removes the file. Errors only make the pool forget authors.
type fileAuthors struct {
	dir string
	// origin is hashed into the names, so that a copy of the directory in another place, in a
	// container's image or on a cloned disk offers no authors.
	origin string
}

// authorFileFormat is the name of an author's file after the prefix of its key.
const authorFileFormat = "%x-%x-%d.author"

func (f fileAuthors) prefix(key store.Key) string {
	sum := sha256.Sum256([]byte(f.origin + string(key)))
	return fmt.Sprintf("%x-", sum[:16])
}

func (f fileAuthors) take(key store.Key, fits func(crdt.Author) bool) crdt.Author {
	dir, err := os.Open(f.dir)
	if err != nil {
		return crdt.Author{}
	}
	defer func() { _ = dir.Close() }() // it was only read

	names, _ := dir.Readdirnames(0)
	prefix := f.prefix(key)
	for _, name := range names {
		rest, ofKey := strings.CutPrefix(name, prefix)
		if !ofKey {
			if len(names) > AuthorsMax && filepath.Ext(name) == filepath.Ext(authorFileFormat) {
				_ = os.Remove(filepath.Join(f.dir, name))
			}
			continue
		}
		var a crdt.Author
		_, err := fmt.Sscanf(rest, authorFileFormat, &a.ID.Node, &a.ID.Epoch, &a.Made)
		// Without the sync, a power failure could bring the file back after the author was used.
		if err == nil && fits(a) && os.Remove(filepath.Join(f.dir, name)) == nil && dir.Sync() == nil {
			return a
		}
	}
	return crdt.Author{}
}

func (f fileAuthors) keep(key store.Key, a crdt.Author) {
	name := f.prefix(key) + fmt.Sprintf(authorFileFormat, a.ID.Node, a.ID.Epoch, a.Made)
	if os.MkdirAll(f.dir, 0o700) == nil {
		_ = os.WriteFile(filepath.Join(f.dir, name), nil, 0o600)
	}
}
