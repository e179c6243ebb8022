package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"cartwheel/store"
	"cartwheel/store/client"
)

type operation struct {
	F, Key, Value string
	Context       []byte
}

type sibling struct {
	Value     *string `json:"value,omitempty"`
	Tombstone bool    `json:"tombstone,omitempty"`
}

type answer struct {
	Kind     string    `json:"kind"`
	Error    string    `json:"error,omitempty"`
	Siblings []sibling `json:"siblings,omitempty"`
	Token    []byte    `json:"token,omitempty"`
}

func main() {
	err := serve(json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout))
	if !errors.Is(err, io.EOF) {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func serve(in *json.Decoder, out *json.Encoder) error {
	var hello struct{ Address string }
	if err := in.Decode(&hello); err != nil {
		return err
	}
	c, err := client.Dial(client.Options{Addresses: []string{hello.Address}})
	if err != nil {
		return err
	}
	err = out.Encode(map[string]any{
		"protocol": 1, "can": []string{"get", "put", "delete"}, "contexts": true, "collects": true,
	})
	for err == nil {
		var op operation
		if err = in.Decode(&op); err == nil {
			err = out.Encode(do(context.Background(), c, op))
		}
	}
	return errors.Join(err, c.Close())
}

func do(ctx context.Context, c *client.Client, op operation) answer {
	var res store.ReadResult
	var err error
	switch key := store.Key(op.Key); op.F {
	case "get":
		res, err = c.Get(ctx, key, store.ReadOptions{})
	case "put":
		_, err = c.Put(ctx, key, []byte(op.Value), op.Context, store.WriteOptions{})
	case "delete":
		_, err = c.Delete(ctx, key, op.Context, store.WriteOptions{})
	default:
		return answer{Kind: "fail", Error: "this client does no " + op.F}
	}
	if err != nil && client.Definite(err) {
		return answer{Kind: "fail", Error: err.Error()}
	} else if err != nil {
		return answer{Kind: "info", Error: err.Error()}
	}
	a := answer{Kind: "ok", Token: res.Context}
	for _, s := range res.Siblings {
		if value := string(s.Value); s.Tombstone {
			a.Siblings = append(a.Siblings, sibling{Tombstone: true})
		} else {
			a.Siblings = append(a.Siblings, sibling{Value: &value})
		}
	}
	return a
}
