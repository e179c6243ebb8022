package harness

import (
	"context"
	"encoding/json/jsontext"
	"fmt"
)

// Perform executes one operation and returns its completion. Every [Client] supports gets, puts and
// deletes; other functions need a [Doer]. An unsupported operation is a Fail, because nothing was
// sent. The operation's own options take precedence over r and w.
func Perform(ctx context.Context, c Client, op Op, r ReadOptions, w WriteOptions) Op {
	if op.Request != nil {
		r, w = op.Request.Read, op.Request.Write
	}

	var got Reading
	var err error
	call := op
	if op.F == Put && op.TTL > 0 {
		call.F = PutTTL
	}
	if op.F == CAS && op.Action == PutIfAbsent {
		call.F = PutIfAbsent
	}

	switch call.F {
	case Get:
		// a read with a context must show at least what the context covers
		r.Floor = string(op.Context)
		got, err = c.Get(ctx, op.Key, r)
	case Put:
		got, err = c.Put(ctx, op.Key, op.Value, op.Context, w)
	case Delete:
		got, err = c.Delete(ctx, op.Key, op.Context, w)
	default:
		more, able := c.(Doer)
		if !able {
			op.Kind, op.Error = Fail, fmt.Sprintf("no client does %q", call.F)
			return op
		}
		got, err = more.Do(ctx, call)
	}

	// An error may report how the request was served, too.
	op.Siblings, op.Token, op.Write, op.State, op.Meta = got.Siblings, got.Token, got.Write, got.State, got.Meta
	op.Listing, op.Owners = got.Listing, got.Owners
	op.StoredKey, op.KeyForm, op.ValueForm, op.Answer = got.StoredKey, got.KeyForm, got.ValueForm, got.Answer
	if len(got.Result) == 0 || jsontext.Value(got.Result).IsValid() {
		op.Result = got.Result
	} else if err == nil { // a history containing invalid JSON could not be loaded
		err = fmt.Errorf("the client's result is not valid JSON with unique names: %.200q", got.Result)
	}
	if b, able := c.(RejectionClassifier); able && err != nil {
		op.Blamed = b.IsRejection(err)
	}
	return Complete(op, err)
}

// Perform is [Perform] with the workload's options. The method value w.Perform keeps the options
// that w has at that moment, so assign it to Invoke again after changing them.
func (w Workload) Perform(ctx context.Context, c Client, op Op) Op {
	return Perform(ctx, c, op, w.Read, w.Write)
}

// A RejectionClassifier is a [Client] that can classify errors: Blames reports whether an error
// says that the request was invalid or that stored data is corrupt. Workloads never send invalid
// requests.
type RejectionClassifier interface{ IsRejection(err error) bool }
