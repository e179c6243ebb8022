package requests

import (
	"context"
	"encoding/json"
	"io"
	"sync"
)

// DecodeJSONStream sends the JSON values of in to a channel until ctx ends. It calls ended when it
// stops, which it also does at the end of in, and at a value that it cannot decode.
func DecodeJSONStream[Request any](ctx context.Context, in io.Reader, ended func()) <-chan Request {
	all := make(chan Request)
	var reader sync.WaitGroup // never waited for: a read of in cannot be interrupted
	reader.Go(func() {
		defer ended()
		for d := json.NewDecoder(in); ctx.Err() == nil; {
			var q Request
			if d.Decode(&q) != nil {
				return
			}
			select {
			case all <- q:
			case <-ctx.Done():
			}
		}
	})
	return all
}
