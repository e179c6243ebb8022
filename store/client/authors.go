package client

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/maphash"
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
// together. Each takes about 100 bytes of memory, or an empty file in Options.AuthorsDir. Beyond
// that the client forgets authors that it has not used recently, and their values grow by a few
// bytes at their next change.
const AuthorsMax = 2_000_000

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
		return newMemoryAuthors(AuthorsMax)
	}
	// Without one of these, copies of the directory are only told apart by the others.
	absolute, _ := filepath.Abs(dir)
	host, _ := os.Hostname()
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return fileAuthors{
		dir: dir, origin: fmt.Sprintf("%q %q %q", absolute, host, boot), filesPerShardMax: AuthorsMax / authorShards,
	}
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

// memoryAuthors is the authorPool of one client. It has two generations, which approximate the
// order of use without a list entry for each key.
type memoryAuthors struct {
	authorsMax int
	// Keys are stored as hashes. A collision is harmless, because a value knows only its own
	// authors.
	seed maphash.Seed

	mu sync.Mutex
	// A key is in one of the maps, and moves to recent when it is used. Its newest author is last.
	recent, earlier map[uint64][]crdt.Author
	count           int
}

func newMemoryAuthors(authorsMax int) *memoryAuthors {
	return &memoryAuthors{authorsMax: authorsMax, seed: maphash.MakeSeed(), recent: map[uint64][]crdt.Author{}}
}

func (m *memoryAuthors) take(key store.Key, fits func(crdt.Author) bool) crdt.Author {
	m.mu.Lock()
	defer m.mu.Unlock()

	hash := m.markRecent(key)
	for i, a := range slices.Backward(m.recent[hash]) {
		if fits(a) {
			m.count--
			if m.recent[hash] = slices.Delete(m.recent[hash], i, i+1); len(m.recent[hash]) == 0 {
				delete(m.recent, hash)
			}
			return a
		}
	}
	return crdt.Author{}
}

func (m *memoryAuthors) keep(key store.Key, a crdt.Author) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.count >= m.authorsMax {
		m.forgetOneKey()
	}
	hash := m.markRecent(key)
	m.recent[hash] = append(m.recent[hash], a)
	m.count++
}

// markRecent moves a key's authors to the recent generation, and returns the key's hash.
func (m *memoryAuthors) markRecent(key store.Key) uint64 {
	hash := maphash.String(m.seed, string(key))
	if authors, ok := m.earlier[hash]; ok {
		m.recent[hash] = authors
		delete(m.earlier, hash)
	}
	return hash
}

// forgetOneKey forgets any key of the earlier generation. With a strict order of use, a client that
// cycles through one key too many would never find an author.
func (m *memoryAuthors) forgetOneKey() {
	if len(m.earlier) == 0 {
		m.earlier, m.recent = m.recent, map[uint64][]crdt.Author{}
	}
	for hash, authors := range m.earlier {
		m.count -= len(authors)
		delete(m.earlier, hash)
		return
	}
}

// fileAuthors is an authorPool that processes share. An idle author is the name of an empty file,
// and belongs to the process that removes the file. Errors only make the pool forget authors.
type fileAuthors struct {
	dir string
	// origin is hashed into the names, so that a copy of the directory in another place, in a
	// container's image or on a cloned disk offers no authors.
	origin           string
	filesPerShardMax int
}

const (
	// authorShards is the number of subdirectories. Each change of a value lists one of them.
	authorShards = 4096
	// authorFileFormat is the name of an author's file after the prefix of its key.
	authorFileFormat = "%x-%x-%d.author"
)

// locate returns the directory of a key's authors, and the prefix of their files.
func (f fileAuthors) locate(key store.Key) (shard, prefix string) {
	sum := sha256.Sum256([]byte(f.origin + string(key)))
	shard = fmt.Sprintf("%03x", binary.BigEndian.Uint16(sum[16:])%authorShards)
	return filepath.Join(f.dir, shard), fmt.Sprintf("%x-", sum[:16])
}

func (f fileAuthors) take(key store.Key, fits func(crdt.Author) bool) crdt.Author {
	shard, prefix := f.locate(key)
	dir, err := os.Open(shard)
	if err != nil {
		return crdt.Author{}
	}
	defer func() { _ = dir.Close() }() // it was only read

	names, _ := dir.Readdirnames(0)
	for _, name := range names {
		rest, ofKey := strings.CutPrefix(name, prefix)
		if !ofKey {
			continue
		}
		var a crdt.Author
		_, err := fmt.Sscanf(rest, authorFileFormat, &a.ID.Node, &a.ID.Epoch, &a.Made)
		// Without the sync, a power failure could bring the file back after the author was used.
		if err == nil && fits(a) && os.Remove(filepath.Join(shard, name)) == nil && dir.Sync() == nil {
			return a
		}
	}

	if len(names) >= f.filesPerShardMax { // the caller is about to add an author
		removeOldestAuthors(shard, names, len(names)-f.filesPerShardMax+1)
	}
	return crdt.Author{}
}

func (f fileAuthors) keep(key store.Key, a crdt.Author) {
	shard, prefix := f.locate(key)
	name := prefix + fmt.Sprintf(authorFileFormat, a.ID.Node, a.ID.Epoch, a.Made)
	if os.MkdirAll(shard, 0o700) == nil {
		_ = os.WriteFile(filepath.Join(shard, name), nil, 0o600)
	}
}

// removeOldestAuthors removes the files that have been idle longest.
func removeOldestAuthors(shard string, names []string, count int) {
	var files []os.FileInfo
	for _, name := range names {
		if info, err := os.Lstat(filepath.Join(shard, name)); err == nil && strings.HasSuffix(name, ".author") {
			files = append(files, info)
		}
	}

	slices.SortFunc(files, func(a, b os.FileInfo) int { return a.ModTime().Compare(b.ModTime()) })
	for _, info := range files[:min(count, len(files))] {
		_ = os.Remove(filepath.Join(shard, info.Name()))
	}
}
