package suite

import (
	"errors"
	"fmt"
	"path/filepath"

	"cartwheel/harness/target"
)

// composeFiles returns the paths of the job's compose files.
func (j job) composeFiles() (files []string) {
	for _, name := range j.Compose {
		if !filepath.IsAbs(name) {
			name = filepath.Join(j.Dir, name)
		}
		files = append(files, name)
	}
	return files
}

// composed returns the store with the nodes of the job's compose files, if it has any.
func (j job) composed(s target.Store) (_ target.Store, err error) {
	switch alone := s.Nodes == 1; {
	case len(j.Compose) == 0 && (len(j.Services)+len(j.Without) > 0 || j.Data != ""):
		return s, errors.New("--service, --without and --data need --compose")
	case len(j.Compose) == 0:
	case j.external() || j.Target == target.OwnName && j.Client == "":
		return s, errors.New("--compose starts a third-party store: it cannot be combined with " +
			"--attach, --ssh, --nodes-at or --target cartwheel")
	default:
		s, err = s.WithCompose(target.Compose{
			Files: j.composeFiles(), Services: j.Services, Without: j.Without, Port: j.Port,
			Data: j.Data,
		})
		if err == nil && alone && s.Nodes > 1 && j.Model == "" {
			err = fmt.Errorf("%s is described as one node: name the consistency model of these %d "+
				"with --promises", s.Name, s.Nodes)
		}
	}
	if err == nil && s.Pods != nil && s.Pods.Composed && !j.external() &&
		(j.Image+j.UpgradeFrom != "" || j.Nodes != 0 && j.Nodes != s.Nodes) {
		err = errors.New("the compose file decides on images and the number of nodes: " +
			"leave out --image, --upgrade-from and --nodes")
	}
	return s, err
}
