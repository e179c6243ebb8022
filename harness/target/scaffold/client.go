//go:build ignore

// A client for cartwheel, of a store that speaks HTTP: GET, PUT and DELETE of /kv/KEY.
//
// Copy it, change what do says to the store, and try it:
//
//	cartwheel client check
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"
)

type answer struct {
	Kind     string              `json:"kind"`
	Error    string              `json:"error,omitempty"`
	Siblings []map[string]string `json:"siblings,omitempty"`
	Owners   []string            `json:"owners,omitempty"` // names or addresses
	Keys     []string            `json:"keys,omitempty"`
	Next     string              `json:"next,omitempty"` // empty on the last page
	Fields   json.RawMessage     `json:"fields,omitempty"`
}

type operation struct {
	F, Key, Value, After string
	Limit, TTL           int // TTL is in seconds
	Names                []string
	Fields               json.RawMessage
}

// Add the other functions of do that your store has: runs then check more.
var can = []string{"get", "put", "delete"}

// The statuses that prove that no replica has the write. Add one only if your store's source says so.
var refusals = map[int]bool{401: true} // RFC 9110, section 15.5.2

func do(store *http.Client, address string, op operation) answer {
	f, method, path := op.F, "GET", "/kv/"+url.PathEscape(op.Key)
	if op.Names != nil || op.Fields != nil { // rows are JSON objects
		path = "/rows/" + url.PathEscape(op.Key)
	}
	switch f {
	case "get", "put", "delete":
		method = strings.ToUpper(f)
	case "get-local": // this node's own copy, without any repair
		f, path = "get", path+"?local=true"
	case "get-fields":
		f, path = "get", path+"?names="+strings.Join(op.Names, ",")
	case "put-fields": // a patch changes only its own fields, and null removes one
		method, op.Value = "PATCH", string(op.Fields)
	case "owners":
		path = "/owners/" + url.PathEscape(op.Key)
	case "scan":
		path = fmt.Sprintf("/keys?prefix=%s&limit=%d&after=%s", url.QueryEscape(op.Key), op.Limit,
			url.QueryEscape(op.After))
	case "put-ttl":
		method, path = "PUT", fmt.Sprint(path, "?ttl=", op.TTL)
	default:
		return answer{Kind: "fail", Error: "this client does no " + f}
	}
	request, err := http.NewRequest(method, "http://"+address+path, strings.NewReader(op.Value))
	if err != nil {
		return answer{Kind: "fail", Error: err.Error()}
	}
	response, err := store.Do(request)
	var network *net.OpError
	if errors.As(err, &network) && network.Op == "dial" { // nothing was sent, so nothing was done
		return answer{Kind: "fail", Error: err.Error()}
	} else if err != nil { // it was sent, and no answer came: nobody knows
		return answer{Kind: "info", Error: err.Error()}
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		return answer{Kind: "info", Error: err.Error()}
	case response.StatusCode == 404 && (f == "get" || f == "delete"):
		return answer{Kind: "ok"} // no siblings: the key is not there
	case refusals[response.StatusCode]:
		return answer{Kind: "fail", Error: response.Status}
	case response.StatusCode >= 300: // a replica may have the write all the same
		return answer{Kind: "info", Error: response.Status}
	case f == "owners" || f == "scan": // this store's JSON has the fields of an answer
		a := answer{Kind: "ok"}
		if err := json.Unmarshal(content, &a); err != nil {
			return answer{Kind: "fail", Error: err.Error()}
		}
		return a
	case op.Names != nil:
		return answer{Kind: "ok", Fields: content}
	case f == "get":
		return answer{Kind: "ok", Siblings: []map[string]string{{"value": string(content)}}}
	}
	return answer{Kind: "ok"}
}

func main() {
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	var hello struct{ Address string }
	err := in.Decode(&hello)
	if err == nil {
		err = out.Encode(map[string]interface{}{"protocol": 1, "can": can})
	}
	// a transport of its own uses no proxy
	store := &http.Client{Timeout: 2500 * time.Millisecond, Transport: &http.Transport{}}
	// Go would repeat a redirected put as a get, whose answer would seem to acknowledge it.
	store.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	for err == nil { // until the input ends
		var op operation
		if err = in.Decode(&op); err == nil {
			err = out.Encode(do(store, hello.Address, op))
		}
	}
}
