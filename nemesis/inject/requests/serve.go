package requests

import (
	"context"
	"encoding/json"
	"io"
)

// A Result is what [Serve] writes for each request.
type Result[Reply any] struct {
	Reply Reply  `json:"reply"`
	Error string `json:"error,omitempty"`
}

// Serve answers each JSON value of in with a [Result] on a line of out, one at a time. It returns
// when in is closed or ctx ends.
func Serve[Request, Reply any](
	ctx context.Context, in io.Reader, out io.Writer, handle func(Request) (Reply, error),
) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	for all, results := DecodeJSONStream[Request](ctx, in, cancel), json.NewEncoder(out); ; {
		select {
		case q := <-all:
			reply, err := handle(q)
			result := Result[Reply]{Reply: reply}
			if err != nil {
				result.Error = err.Error()
			}
			if err := results.Encode(result); err != nil {
				return err
			}
		case <-ctx.Done():
			return nil
		}
	}
}
