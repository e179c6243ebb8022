package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"cartwheel/store"
	"cartwheel/store/client"
)

type operation struct {
	F, Key, Value string
	Context       []byte
	TTL, Limit    int
	After         store.Key
}

type sibling struct {
	Value     *string `json:"value,omitempty"`
	Tombstone bool    `json:"tombstone,omitempty"`
}

type response struct {
	Kind     string         `json:"kind"`
	Error    string         `json:"error,omitempty"`
	Siblings []sibling      `json:"siblings,omitempty"`
	Token    []byte         `json:"token,omitempty"`
	Keys     []store.Key    `json:"keys,omitempty"`
	Next     store.Key      `json:"next,omitempty"`
	Owners   []store.NodeID `json:"owners,omitempty"`
}

func main() {
	var err error
	if len(os.Args) > 1 {
		err = runNodeCommand(os.Args[1], os.Args[2:])
	} else {
		err = serve(json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout))
	}
	if err != nil && !errors.Is(err, io.EOF) {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func serve(in *json.Decoder, out *json.Encoder) error {
	var hello struct {
		Address  string
		Settings struct{ Quorum string }
	}
	if err := in.Decode(&hello); err != nil {
		return err
	}

	c, err := client.Dial(client.Options{Addresses: []string{hello.Address}})
	if err != nil {
		return err
	}

	admin, err := client.DialAdmin(hello.Address, client.Options{})
	if err != nil {
		return errors.Join(err, c.Close())
	}

	n := nodeClient{c, admin, store.Sloppy}
	if hello.Settings.Quorum == "strict" {
		n.mode = store.Strict
	}

	err = out.Encode(map[string]any{
		"protocol": 1, "contexts": true, "collects": true,
		"can": []string{"get", "put", "delete", "get-local", "owners", "scan", "put-ttl"},
	})

	for err == nil {
		var op operation
		if err = in.Decode(&op); err == nil {
			err = out.Encode(n.execute(context.Background(), op))
		}
	}
	return errors.Join(err, c.Close(), admin.Close())
}

// A nodeClient holds the connections to one node.
type nodeClient struct {
	keys  *client.Client
	admin *client.Admin
	mode  store.Mode
}

func (n nodeClient) execute(ctx context.Context, op operation) response {
	r := response{Kind: "ok"}
	write := store.WriteOptions{Mode: n.mode, TTL: time.Duration(op.TTL) * time.Second}
	var own client.Copy
	var res store.ReadResult
	var err error
	switch key := store.Key(op.Key); op.F {
	case "get":
		res, err = n.keys.Get(ctx, key, store.ReadOptions{Mode: n.mode})
	case "put", "put-ttl":
		_, err = n.keys.Put(ctx, key, []byte(op.Value), op.Context, write)
	case "delete":
		_, err = n.keys.Delete(ctx, key, op.Context, write)
	case "get-local":
		own, err = n.admin.ReadReplica(ctx, key)
		res.Siblings = own.Siblings
	case "owners":
		own, err = n.admin.ReadReplica(ctx, key)
		r.Owners = own.Owners
	case "scan":
		var page store.KeyPage
		page, err = n.keys.List(ctx, key, op.After, op.Limit)
		r.Keys, r.Next = page.Keys, page.Next
	default:
		return response{Kind: "fail", Error: "this client does no " + op.F}
	}
	if err != nil && client.Definite(err) {
		return response{Kind: "fail", Error: err.Error()}
	} else if err != nil {
		return response{Kind: "info", Error: err.Error()}
	}

	r.Token = res.Context
	for _, s := range res.Siblings {
		if value := string(s.Value); s.Tombstone {
			r.Siblings = append(r.Siblings, sibling{Tombstone: true})
		} else {
			r.Siblings = append(r.Siblings, sibling{Value: &value})
		}
	}
	return r
}
