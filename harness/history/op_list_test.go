package history

import (
	"bytes"
	"testing"
	"time"

	"cartwheel/harness"
)

func TestReadKeepsTheOrderWhateverSizeItIsTold(t *testing.T) {
	const count = 3*opsPerChunk + 7
	var text bytes.Buffer
	journal := NewWriter(&text, func() time.Duration { return 0 })
	for range count {
		if _, err := journal.Append(harness.Op{Kind: harness.Invoke, F: harness.Get}); err != nil {
			t.Fatal(err)
		}
	}

	for _, size := range []int{0, text.Len() / 2, text.Len(), 2 * text.Len()} {
		ops, _, err := ReadSized(bytes.NewReader(text.Bytes()), int64(size))
		if err != nil || len(ops) != count {
			t.Fatalf("size %d: got %d operations and the error %v, want %d", size, len(ops), err, count)
		}
		for i, op := range ops {
			if op.Index != i {
				t.Fatalf("size %d: got operation %d at position %d", size, op.Index, i)
			}
		}
	}
}
