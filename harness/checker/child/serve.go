package child

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"sync"

	"cartwheel/harness/checker/register"
)

// extraAddressSpace is the address space, in bytes, that the child gets in addition to the search's
// budget.
const extraAddressSpace = 512 << 20

// Serve reads one search, limits the memory of this process to its budget, and writes the answer.
// The search is canceled when in reaches its end.
func Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	var s register.Search
	decoder := json.NewDecoder(in)
	if err := decoder.Decode(&s); err != nil {
		return fmt.Errorf("read search: %w", err)
	}
	if err := limitAddressSpace(s.Memory + extraAddressSpace); err != nil {
		return fmt.Errorf("limit memory: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	// Nothing waits for this goroutine: a read of standard input cannot be canceled, so it ends
	// with the process.
	var wg sync.WaitGroup
	wg.Go(func() {
		_, _ = io.Copy(io.Discard, in)
		cancel()
	})

	if err := json.NewEncoder(out).Encode(s.Answer(ctx)); err != nil {
		return fmt.Errorf("write answer: %w", err)
	}
	return nil
}
