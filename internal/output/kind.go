package output

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"syscall"
)

// ErrRefused marks an output that would destroy or damage something else.
var ErrRefused = errors.New("refusing to overwrite")

// Refuse returns an [ErrRefused] that names a path and the next step. why says what the path is.
func Refuse(path, why string) error {
	return fmt.Errorf("%w %s: it %s; move it away, or choose another place for the output", ErrRefused, path, why)
}

// A Kind is a kind of file that cartwheel writes.
type Kind struct {
	name    string
	content *regexp.Regexp
}

// NewKind returns the kind of the files whose content begins with a match of the regular
// expression. The expression must also match what earlier releases wrote. The name is for messages,
// and has an article.
func NewKind(name, content string) Kind {
	return Kind{name, regexp.MustCompile(`\A(?:` + content + `)`)}
}

// Check returns [ErrRefused] unless the path is unused, an empty file, or a file of this kind. It
// is for the names that cartwheel chooses in a folder. It refuses a link, which may lead into
// another run.
func (k Kind) Check(path string) error {
	info, err := os.Lstat(path)
	if err != nil {
		return ignoreAbsent(err)
	}
	return k.checkExisting(path, info)
}

// CheckNamed is [Kind.Check] for a file that the user has named. It follows links, and accepts a
// stream, such as a pipe or /dev/stdout.
func (k Kind) CheckNamed(path string) error {
	info, err := os.Stat(path)
	if err != nil || isStream(info) {
		return ignoreAbsent(err)
	}
	return k.checkExisting(path, info)
}

func (k Kind) checkExisting(path string, info fs.FileInfo) error {
	switch {
	case info.Mode()&fs.ModeSymlink != 0:
		return Refuse(path, "is a link")
	case !info.Mode().IsRegular():
		return Refuse(path, "is not a regular file")
	case info.Size() == 0:
		return nil
	}

	f, err := os.Open(path)
	if err != nil {
		return ignoreAbsent(err)
	}
	defer func() { _ = f.Close() }() // the file was only read

	if !k.content.MatchReader(bufio.NewReader(f)) {
		return Refuse(path, "is not "+k.name)
	}
	return nil
}

// ignoreAbsent drops the errors that say that nothing is at a path.
func ignoreAbsent(err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil
	}
	return err
}
