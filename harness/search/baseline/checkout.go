package baseline

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"cartwheel/harness/bridge"
	"cartwheel/harness/engine"
	"cartwheel/harness/target"
	"cartwheel/internal/git"
	"cartwheel/internal/plaintext"
)

// A checkout is a temporary directory with the files of a revision.
type checkout struct {
	repository git.Repository
	scratch    string   // stands for the root of the file system
	root       string   // the repository's path below scratch
	borrowed   []string // names of the files that come from the working tree

	emptySubmodules []string
}

// mapPath maps a path in the working tree to the corresponding path in the checkout. A path that is
// outside of the repository, or already in the checkout, is returned unchanged.
func (c *checkout) mapPath(current string) string {
	at := resolveSymlinks(current)
	if isFile(current) {
		// Do not follow a symbolic link to a file: the revision has its own version of the link.
		at = filepath.Join(resolveSymlinks(filepath.Dir(current)), filepath.Base(current))
	}
	if !isWithin(c.repository.Root, at) || isWithin(c.root, at) {
		return current
	}
	return filepath.Join(c.root, strings.TrimPrefix(at, c.repository.Root))
}

// displayPath returns a path of the checkout as Git would print it.
func (c *checkout) displayPath(path string) string { return strings.TrimPrefix(path, c.root+"/") }

// redirectTest makes a run use the target file, the compose files and the client of the checkout.
func (c *checkout) redirectTest(t *engine.Test) {
	t.Image = ""
	if name, _ := target.Split(t.Target); name != "" && !target.IsBuiltin(name) {
		t.Target = c.mapPath(absolutePath(t.Dir, name)) + strings.TrimPrefix(t.Target, name)
	}

	t.Compose = slices.Clone(t.Compose)
	for i, name := range t.Compose {
		t.Compose[i] = c.mapPath(absolutePath(t.Dir, name))
	}

	if words, err := bridge.Split(t.Client); err == nil {
		for i, word := range words {
			if own := c.mapPath(absolutePath(t.Dir, word)); isFile(own) {
				word = own
			}
			words[i] = plaintext.ShellWord(word)
		}
		t.Client = strings.Join(words, " ")
	}
}

// copyMissingFiles copies or links those files of the working tree that the checkout lacks.
func (c *checkout) copyMissingFiles(transfer func(from, to string) error, paths ...string) error {
	for _, from := range paths {
		to := c.mapPath(from)
		if !exists(from) || exists(to) || !isWithin(c.root, resolveSymlinks(to)) {
			continue
		}
		if err := os.MkdirAll(filepath.Dir(to), 0o777); err != nil {
			return err
		}
		if err := transfer(from, to); err != nil {
			return err
		}
		c.borrowed = append(c.borrowed, c.displayPath(to))
	}
	return nil
}

func copyFile(from, to string) error {
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, data, 0o666)
}

// copyMissingSetupFiles copies the files that say how to build and start the store, if the revision
// is older than those files or Git does not track them.
func (c *checkout) copyMissingSetupFiles(current storeSources, untracked []string) error {
	files := []string{current.targetFile, current.dockerfile}
	var own storeSources
	for _, path := range current.compose {
		own.compose = append(own.compose, c.mapPath(path))
	}

	// A directory that has compose files must not get an override file from a later commit.
	described := slices.ContainsFunc(own.composeFiles(), exists)
	for _, path := range current.composeFiles() {
		if !described || slices.Contains(untracked, resolveSymlinks(path)) || slices.Contains(current.compose, path) {
			files = append(files, path)
		}
	}

	for _, path := range untracked {
		if len(current.compose) > 0 && strings.Contains(filepath.Base(path), ".env") && isFile(path) {
			files = append(files, path)
		}
	}
	return c.copyMissingFiles(copyFile, files...)
}

// linkUntrackedFiles links the untracked files of the working tree into the checkout, because the
// client may need some of those files, such as node_modules.
//
// An untracked file may have been built from the current code, which the baseline must not run. So
// the caller must build the baseline's images first, and linkUntrackedFiles skips every path that a
// container mounts.
func (c *checkout) linkUntrackedFiles(untracked, mounts []string) error {
	unmounted := slices.DeleteFunc(slices.Clone(untracked), func(path string) bool {
		return slices.ContainsFunc(mounts, func(mount string) bool {
			return isWithin(c.mapPath(mount), c.mapPath(path)) || isWithin(c.mapPath(path), c.mapPath(mount))
		})
	})
	return c.copyMissingFiles(os.Symlink, unmounted...)
}

// pwdVariable matches $PWD in a compose file, and the escape $$.
var pwdVariable = regexp.MustCompile(`\$\$|\$PWD\b|\$\{PWD(:?[-?][^}]*)?\}`)

// replacePWD makes $PWD in the checkout's compose files lead into the checkout.
func (c *checkout) replacePWD(files []string) error {
	for _, file := range files {
		if !isWithin(c.root, resolveSymlinks(file)) {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		text = pwdVariable.ReplaceAllFunc(text, func(match []byte) []byte {
			if string(match) == "$$" {
				return match
			}
			return []byte(c.mapPath(absolutePath("", ".")))
		})
		if err := os.WriteFile(file, text, 0o666); err != nil {
			return err
		}
	}
	return nil
}

// rebuildOutputLines is how much of the output of a failed rebuild is shown.
const rebuildOutputLines = 30

// rebuild runs script, the value of the target file's field "rebuild", in a directory of the
// checkout.
func (c *checkout) rebuild(ctx context.Context, script, dir string) error {
	if !isWithin(c.root, resolveSymlinks(dir)) {
		return errors.New("a target file with the field rebuild must be in the repository")
	}
	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.Dir, cmd.WaitDelay, cmd.SysProcAttr = dir, time.Second, &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = append(cmd.Environ(), c.cargoEnv(script, cmd.Environ())...)
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, err := cmd.CombinedOutput()
	if err == nil || errors.Is(err, exec.ErrWaitDelay) { // a build tool may leave a daemon running
		return nil
	}
	lines := bytes.SplitAfter(bytes.TrimSpace(out), []byte("\n"))
	return fmt.Errorf("rebuild: %w\n%s", err, bytes.Join(lines[max(0, len(lines)-rebuildOutputLines):], nil))
}

// cargoEnv keeps a rebuild out of the directories that Cargo shares between builds. Cargo decides by
// timestamps, so the user's next build would keep the baseline's version of each unedited crate. See
// https://doc.rust-lang.org/cargo/reference/build-cache.html.
func (c *checkout) cargoEnv(script string, inherited []string) []string {
	env := []string{"CARGO_BUILD_BUILD_DIR=" + filepath.Join(c.scratch, ".cargo-build")} // since Cargo 1.91
	for _, variable := range inherited {
		name, dir, _ := strings.Cut(variable, "=")
		isTargetDir := name == "CARGO_TARGET_DIR" || name == "CARGO_BUILD_TARGET_DIR"

		// A script that spells the directory out would find the current program there.
		if isTargetDir && filepath.IsAbs(dir) && !strings.Contains(script, dir) {
			env = append(env, name+"="+filepath.Join(c.scratch, resolveSymlinks(dir)))
		}
	}
	return env
}
