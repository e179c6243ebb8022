package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"
)

const (
	replicas   = 3 // N
	readQuorum = 2 // R
)

var errNoQuorum = errors.New("too few nodes have answered")

var peerClient = &http.Client{
	Timeout: time.Second,
	Transport: &http.Transport{
		DialContext:         (&net.Dialer{Timeout: 500 * time.Millisecond}).DialContext,
		MaxIdleConnsPerHost: 64,
	},
}

// A node is one member of a cluster whose members never change.
type node struct {
	name        string
	addresses   map[string]string // of all nodes, by name
	ring        []string          // their names, sorted by position
	writeQuorum int
	// actor is new after each start, so that a node that has lost its disk never repeats a dot.
	actor   string
	storage *storage
}

// position returns the place of a key or a node on the ring.
func position(name string) string {
	sum := sha256.Sum256([]byte(name))
	return string(sum[:])
}

// preferenceList returns the nodes in the order in which they follow a key on the ring.
func (n *node) preferenceList(key string) (owners, fallbacks []string) {
	at := position(key)
	first := max(0, slices.IndexFunc(n.ring, func(name string) bool { return position(name) >= at }))
	list := slices.Concat(n.ring[first:], n.ring[:first])
	return list[:replicas], list[replicas:]
}

// call sends JSON to a node, and decodes the answer.
func call[T any](n *node, peer, method, path string, body any) (answer T, err error) {
	data, err := json.Marshal(body)
	if err != nil {
		return answer, err
	}
	request, err := http.NewRequest(method, "http://"+n.addresses[peer]+path, bytes.NewReader(data))
	if err != nil {
		return answer, err
	}

	response, err := peerClient.Do(request)
	if err != nil {
		return answer, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return answer, fmt.Errorf("%s answered %s", peer, response.Status)
	}
	err = json.UnmarshalRead(response.Body, &answer)
	return answer, err
}

// sloppyQuorum asks each owner of a key, or a fallback node in place of an owner that fails. It
// merges the first answers, and leaves the other requests running.
func (n *node) sloppyQuorum(key string, quorum int, ask func(peer string) (Record, error)) (Record, error) {
	owners, fallbacks := n.preferenceList(key)
	unused := make(chan string, len(fallbacks))
	for _, peer := range fallbacks {
		unused <- peer
	}
	close(unused)

	answers := make(chan *Record, len(owners)) // nil if no node has answered for an owner
	for _, owner := range owners {
		go func() {
			for peer := owner; peer != ""; peer = <-unused {
				if r, err := ask(peer); err == nil {
					answers <- &r
					return
				}
			}
			answers <- nil
		}()
	}

	var merged Record
	for range owners {
		if r := <-answers; r != nil {
			if merged, quorum = merged.merge(*r), quorum-1; quorum == 0 {
				return merged, nil
			}
		}
	}
	return Record{}, errNoQuorum
}

func (n *node) get(key string) (Record, error) {
	return n.sloppyQuorum(key, readQuorum, func(peer string) (Record, error) {
		return call[Record](n, peer, "GET", "/local?key="+url.QueryEscape(key), nil)
	})
}

// A Write is a put, or without a value a delete.
type Write struct {
	Value   *string `json:"value"`
	Context Vector  `json:"context"`
}

// write coordinates a write. Only an owner may do that, because only it remembers its earlier dots.
func (n *node) write(key string, w Write) error {
	owners, _ := n.preferenceList(key)
	if !slices.Contains(owners, n.name) {
		return n.forward(owners, key, w)
	}

	written := n.storage.write(key, n.actor, w.Context, w.Value)
	_, err := n.sloppyQuorum(key, n.writeQuorum, func(peer string) (Record, error) {
		return Record{}, n.send(peer, Records{key: written})
	})
	return err
}

// forward passes a write to the first owner that accepts a connection. After any other error the
// write may have taken effect, and a second attempt would store it twice.
func (n *node) forward(owners []string, key string, w Write) (err error) {
	for _, owner := range owners {
		_, err = call[struct{}](n, owner, "PUT", "/kv?key="+url.QueryEscape(key), w)
		if failed, ok := errors.AsType[*net.OpError](err); !ok || failed.Op != "dial" {
			break
		}
	}
	return err
}

func (n *node) send(peer string, records Records) error {
	if peer == n.name {
		n.storage.merge(records)
		return nil
	}
	_, err := call[struct{}](n, peer, "POST", "/internal/merge", records)
	return err
}

// repair sends every record to its owners. On an owner that is anti-entropy. On a fallback node it
// is hinted handoff, after which the node forgets the record.
func (n *node) repair() {
	records, byOwner := n.storage.all(), map[string]Records{}
	for _, name := range n.ring {
		byOwner[name] = Records{}
	}
	for key, r := range records {
		owners, _ := n.preferenceList(key)
		for _, owner := range owners {
			byOwner[owner][key] = r
		}
	}

	var sending sync.WaitGroup
	failed := make([]bool, len(n.ring))
	for i, peer := range n.ring {
		sending.Go(func() { failed[i] = n.send(peer, byOwner[peer]) != nil })
	}
	sending.Wait()

	hasFailed := func(owner string) bool { return failed[slices.Index(n.ring, owner)] }
	for key, r := range records {
		owners, _ := n.preferenceList(key)
		if !slices.Contains(owners, n.name) && !slices.ContainsFunc(owners, hasFailed) {
			n.storage.forget(key, r)
		}
	}
}
