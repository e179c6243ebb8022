package kv

import (
	"fmt"
	"strings"

	"cartwheel/harness"
	"cartwheel/workloads"
	"cartwheel/workloads/transaction"
)

// workloadDefinitions lists the workloads for third-party stores. A new one needs only a line here.
var workloadDefinitions = []workloads.Definition{
	registerWorkload,
	casRegisterWorkload,
	uniqueWorkload,
	deleteWorkload,
	scanWorkload,
	ttlWorkload,
	fieldsWorkload,
	setWorkload,
	counterWorkload,
	listWorkload,
	cartWorkload,
	transaction.ListAppend,
	transaction.Register,
	transaction.Bank,
}

// Unique is the workload in which every write has a new key.
const Unique = "unique"

// ForClients returns the name by which clients know a workload. To them, keys that are unique,
// listed, expire or are rows are registers.
func ForClients(name string) string {
	switch name {
	case Unique, scanWorkload.Name, ttlWorkload.Name, fieldsWorkload.Name:
		return registerWorkload.Name
	}
	return name
}

// Names lists the names of all workloads.
func Names() []string {
	var names []string
	for _, d := range workloadDefinitions {
		names = append(names, d.Name)
	}
	return names
}

// Clients returns a workload's minimum for the default number of clients.
func Clients(name string) int {
	for _, d := range workloadDefinitions {
		if d.Name == name {
			return d.Clients
		}
	}
	return 0
}

// New returns a workload for a store. If the store's clients lack an operation, or its consistency
// model is too weak, the error says so and lists the supported workloads.
func New(name string, t harness.Terms) (harness.Workload, error) {
	unsupportedErr := fmt.Errorf("there is no workload %q for this store", name)
	var fit []string
	for _, d := range workloadDefinitions {
		switch w, err := d.New(t); {
		case d.Name == name && err == nil:
			return w, nil
		case d.Name == name:
			unsupportedErr = err
		case err == nil:
			fit = append(fit, d.Name)
		}
	}

	if len(fit) == 0 {
		return harness.Workload{}, fmt.Errorf("%w; no workload fits", unsupportedErr)
	}
	return harness.Workload{}, fmt.Errorf("%w; it can have %s", unsupportedErr, strings.Join(fit, ", "))
}
