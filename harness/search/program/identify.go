package program

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"

	"cartwheel/store/build"
)

// IdentifyBinary returns the path of a binary, by default the running one, and an identifier with
// its hash. The version alone would not distinguish two modified checkouts.
func IdentifyBinary(binary string) (file, name string, err error) {
	// /proc/self/exe still leads to the running binary if "make build" replaces the program's file
	// during a hunt.
	file = cmp.Or(binary, "/proc/self/exe")
	if _, err = os.Stat(file); err != nil {
		if file, err = os.Executable(); err != nil {
			return "", "", err
		}
	}

	f, err := os.Open(file)
	if err != nil {
		return "", "", err
	}

	sum := sha256.New()
	_, err = io.Copy(sum, f)
	name = fmt.Sprintf("%x, %s", sum.Sum(nil)[:6], build.Version())
	return file, name, errors.Join(err, f.Close())
}
