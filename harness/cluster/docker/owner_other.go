//go:build !darwin

package docker

import (
	"os"
	"strings"
)

// bootID reads the file that random(4) describes.
func bootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id))
}

// pidNamespaceID reads the link that namespaces(7) describes. The kernel reuses an ID only after
// all processes of its namespace have ended.
func pidNamespaceID() string {
	id, _ := os.Readlink("/proc/self/ns/pid")
	return id
}
