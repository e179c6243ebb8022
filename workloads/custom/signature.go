package custom

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"cartwheel/harness"
)

// signatureFile, in a run's folder, shows who started the run's workload program.
const signatureFile = "workload.sig"

// SignPlan records in a run's folder that this user started its workload program on this machine.
// The key is in the user's cache directory, and is made on first use.
func SignPlan(dir string, p harness.Plan) error {
	sum, err := computeSignature(p)
	if errors.Is(err, fs.ErrNotExist) {
		if err = createSigningKey(); err == nil {
			sum, err = computeSignature(p)
		}
	}
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, signatureFile), sum, 0o644)
}

// IsPlanSigned reports whether [SignPlan] has signed this plan. A folder from somebody else may
// name any command, so an unsigned command runs only if the user asks for it explicitly.
func IsPlanSigned(dir string, p harness.Plan) bool {
	want, err := computeSignature(p)
	got, readErr := os.ReadFile(filepath.Join(dir, signatureFile))
	return err == nil && readErr == nil && hmac.Equal(got, want)
}

func computeSignature(p harness.Plan) ([]byte, error) {
	file, err := signingKeyPath()
	if err != nil {
		return nil, err
	}

	key, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if len(key) == 0 {
		return nil, fmt.Errorf("%s is empty: remove it", file)
	}
	mac := hmac.New(sha256.New, key)

	// Writing to a hash never fails.
	_, _ = fmt.Fprintf(mac, "%q %q %q", p.Workload, p.Terms.Where.Dir, p.Terms.Prefix)
	return fmt.Appendf(nil, "%x\n", mac.Sum(nil)), nil
}

func signingKeyPath() (string, error) {
	cache, err := os.UserCacheDir()
	return filepath.Join(cache, "cartwheel", "workload.key"), err
}

// createSigningKey links a complete file into place, so that concurrent runs end up with one key.
func createSigningKey() error {
	file, err := signingKeyPath()
	if err == nil {
		err = os.MkdirAll(filepath.Dir(file), 0o700)
	}
	if err != nil {
		return err
	}

	fresh := file + "." + rand.Text()
	if err = os.WriteFile(fresh, []byte(rand.Text()), 0o600); err != nil {
		return err
	}
	if err = os.Link(fresh, file); errors.Is(err, fs.ErrExist) {
		err = nil
	}
	return errors.Join(err, os.Remove(fresh))
}
