package docker

import "syscall"

func bootID() string {
	id, _ := syscall.Sysctl("kern.bootsessionuuid")
	return id
}

// pidNamespaceID is constant, because macOS has no namespaces.
func pidNamespaceID() string { return "host" }
