package edn

import (
	"io"

	"cartwheel/harness"
)

// readAll returns all operations of a history.
func readAll(r io.Reader, o Options) (ops []harness.Op, notes []string, err error) {
	return collectOps(Load(r, o))
}

func collectOps(h *History, loadErr error) (ops []harness.Op, notes []string, err error) {
	if loadErr != nil {
		return nil, nil, loadErr
	}

	ops = make([]harness.Op, 0, h.records.count)
	notes, err = h.ForEach(func(op *harness.Op) error {
		ops = append(ops, *op)
		return nil
	})
	if err != nil {
		return nil, notes, err
	}
	return ops, notes, nil
}
