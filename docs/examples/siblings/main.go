// Siblings is a small store after Amazon's Dynamo: a ring, sloppy quorums, dotted version vectors,
// hinted handoff and anti-entropy. README.md has its API and its limits.
package main

import (
	"cmp"
	"crypto/rand"
	"encoding/json/v2"
	"flag"
	"log"
	"net/http"
	"slices"
	"strings"
	"time"
)

func main() {
	n := &node{addresses: map[string]string{}}
	flag.StringVar(&n.name, "name", "", "this node's name")
	flag.IntVar(&n.writeQuorum, "w", 1, "how many nodes must have a write before it is acknowledged")
	members := flag.String("nodes", "", "all nodes, as in n1=10.0.0.1:8080,n2=10.0.0.2:8080")
	dir := flag.String("dir", "/data", "the folder for the log")
	flag.Parse()

	for member := range strings.SplitSeq(*members, ",") {
		name, address, _ := strings.Cut(member, "=")
		n.addresses[name], n.ring = address, append(n.ring, name)
	}
	if len(n.ring) < replicas || n.addresses[n.name] == "" || n.writeQuorum < 1 || n.writeQuorum > replicas {
		log.Fatalf("-nodes needs at least %d nodes, including -name, and -w must be from 1 to %[1]d", replicas)
	}
	slices.SortFunc(n.ring, func(a, b string) int { return cmp.Compare(position(a), position(b)) })
	n.actor = n.name + "-" + rand.Text()[:8]

	var err error
	if n.storage, err = openStorage(*dir); err != nil {
		log.Fatal(err)
	}
	go func() {
		for range time.Tick(time.Second) {
			n.repair()
		}
	}()

	handle("GET /kv", func(key string, _ struct{}) (any, error) { return n.get(key) })
	handle("PUT /kv", func(key string, w Write) (any, error) { return struct{}{}, n.write(key, w) })
	handle("DELETE /kv", func(key string, w Write) (any, error) {
		return struct{}{}, n.write(key, Write{Context: w.Context})
	})
	handle("GET /local", func(key string, _ struct{}) (any, error) { return n.storage.get(key), nil })
	handle("GET /owners", func(key string, _ struct{}) (any, error) {
		owners, _ := n.preferenceList(key)
		return map[string][]string{"owners": owners}, nil
	})
	handle("POST /internal/merge", func(_ string, records Records) (any, error) {
		n.storage.merge(records)
		return struct{}{}, nil
	})
	log.Fatal(http.ListenAndServe(n.addresses[n.name], nil))
}

// handle serves a route whose request and answer are JSON.
func handle[Body any](route string, serve func(key string, body Body) (any, error)) {
	http.HandleFunc(route, func(w http.ResponseWriter, r *http.Request) {
		var body Body
		if r.Method != "GET" {
			if err := json.UnmarshalRead(r.Body, &body); err != nil {
				http.Error(w, err.Error(), http.StatusBadRequest)
				return
			}
		}

		answer, err := serve(r.URL.Query().Get("key"), body)
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.MarshalWrite(w, answer) // the client may be gone
	})
}
