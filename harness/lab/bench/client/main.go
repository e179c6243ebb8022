package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/reference/public"
	"cartwheel/store/rpc"
)

type request struct {
	F, Key, Value, After string
	Context              []byte
	TTL, Limit           int
}

type sibling struct {
	Value     *string `json:"value,omitempty"`
	Tombstone bool    `json:"tombstone,omitempty"`
}

type response struct {
	*harness.Listing
	Kind     harness.Kind     `json:"kind"`
	Error    string           `json:"error,omitempty"`
	Siblings []sibling        `json:"siblings,omitempty"`
	Token    []byte           `json:"token,omitempty"`
	Owners   []harness.NodeID `json:"owners,omitempty"`
}

func main() {
	var err error
	if len(os.Args) > 1 {
		err = runNodeCommand(os.Args[1:])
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
		Settings map[string]string
	}
	if err := in.Decode(&hello); err != nil {
		return err
	}

	conn, err := rpc.DialFromOutside(hello.Address)
	if err != nil {
		return err
	}

	c := public.NewClient(conn, hello.Settings, nil)
	err = out.Encode(struct {
		harness.Abilities
		Protocol int `json:"protocol"`
	}{public.Abilities(hello.Settings), 1})

	for err == nil {
		var r request
		if err = in.Decode(&r); err == nil {
			err = out.Encode(responseOf(c.Do(context.Background(), r.asOp())))
		}
	}
	return errors.Join(err, c.Close(), conn.Close())
}

func (r request) asOp() harness.Op {
	return harness.Op{
		F: r.F, Key: r.Key, Value: r.Value, Context: r.Context, TTL: time.Duration(r.TTL) * time.Second,
		Page: &harness.Page{Prefix: r.Key, Limit: r.Limit, After: r.After},
	}
}

func responseOf(read harness.Reading, err error) response {
	if err != nil && harness.Definite(err) {
		return response{Kind: harness.Fail, Error: err.Error()}
	} else if err != nil {
		return response{Kind: harness.Info, Error: err.Error()}
	}

	r := response{Kind: harness.OK, Listing: read.Listing, Token: read.Token, Owners: read.Owners}
	for _, s := range read.Siblings {
		if s.Tombstone {
			r.Siblings = append(r.Siblings, sibling{Tombstone: true})
		} else {
			r.Siblings = append(r.Siblings, sibling{Value: &s.Value})
		}
	}
	return r
}
