// Command porcupine checks a history of registers with Porcupine alone, one key after another. It is
// the baseline of "make bench NAME=check", and expects gets and puts that have all succeeded.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/anishathalye/porcupine"

	"cartwheel/harness"
	"cartwheel/harness/history"
)

func main() {
	if err := check(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

type step struct {
	isPut bool
	value string
}

var register = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		s := input.(step)
		if s.isPut {
			return true, s.value
		}
		return s.value == state, state
	},
}

func check(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}

	invoked := make(map[int]int64) // by process
	byKey := make(map[string][]porcupine.Operation)
	in := history.NewReader(file)
	for op, err := in.Next(); !errors.Is(err, io.EOF); op, err = in.Next() {
		switch {
		case err != nil:
			return err
		case op.Kind == harness.Invoke:
			invoked[op.Process] = int64(op.Time)
			continue
		case len(op.Siblings) > 0:
			op.Value = op.Siblings[0].Value
		}
		byKey[op.Key] = append(byKey[op.Key], porcupine.Operation{
			Input: step{op.F == harness.Put, op.Value}, Call: invoked[op.Process], Return: int64(op.Time),
		})
	}

	for key, ops := range byKey {
		if !porcupine.CheckOperations(register, ops) {
			return fmt.Errorf("key %s is not linearizable", key)
		}
	}
	return file.Close()
}
