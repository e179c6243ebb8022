package launch

import (
	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/reference"
	"cartwheel/harness/target"
)

// BuiltinStores lists the stores that need no target file, starting with the reference store.
func BuiltinStores() ([]target.Store, error) {
	others, err := target.Builtin()
	return append([]target.Store{referenceNodes()}, others...), err
}

// NamedStore returns the store that a value of --target names.
func NamedStore(name string) (target.Store, error) {
	if name == harness.ReferenceStoreName { // searches call this for every run, so it reads no files
		return referenceNodes(), nil
	}
	return target.Named(name)
}

// referenceNodes describes the nodes of the reference store. Its clients and its workloads come
// from [reference.Store], unless a run has a client program.
func referenceNodes() target.Store {
	return target.Store{
		Name: harness.ReferenceStoreName, Nodes: reference.DefaultNodes,
		NodesMin: reference.Replicas,
		Doc:      "the store of this repository, after the Dynamo paper",
		Pods:     &target.Pods{Image: docker.StoreImage, Options: reference.ContainerOptions},
	}
}
