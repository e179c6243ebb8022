// Quorumstore is a small store for measuring hunts. It has no leader, every node has every key, a
// request needs a majority, reads repair, and the last write wins. It serves the API of
// docs/examples/client.go.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"log"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"time"
)

// A version is a value with its time. The zero version is older than all others.
type version struct {
	Key     []byte
	Value   []byte
	Time    int64
	Deleted bool
}

type node struct {
	members []string
	replica *replica
	peers   http.Client
}

func main() {
	members := flag.String("members", "", "the addresses of all nodes, with commas")
	syncs := flag.Bool("sync", true, "sync the log before answering; otherwise it is written every 30 s")
	startCPU := flag.Duration("start-cpu", 0, "CPU time to use up before serving, as a JVM does")
	flag.Parse()

	useCPU(*startCPU)
	r, err := openReplica("/data", *syncs)
	if err != nil {
		log.Fatal(err)
	}

	n := &node{members: strings.Split(*members, ","), replica: r}
	n.peers = http.Client{Timeout: time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 64}}
	log.Fatal(http.ListenAndServe(":8001", n))
}

func useCPU(amount time.Duration) {
	var usage syscall.Rusage
	for time.Duration(usage.Utime.Nano()+usage.Stime.Nano()) < amount {
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	}
}

func (n *node) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}

	key, _ := url.PathUnescape(strings.TrimPrefix(r.URL.EscapedPath(), "/kv/"))
	v := version{Key: []byte(key)}

	switch r.Method {
	case http.MethodPost: // from a peer
		if err = json.Unmarshal(body, &v); err == nil {
			_ = json.NewEncoder(w).Encode(n.replica.merge(v))
		}
	case http.MethodGet:
		if v, err = n.read(v); err == nil && (v.Time == 0 || v.Deleted) {
			w.WriteHeader(http.StatusNotFound)
		} else if err == nil {
			_, _ = w.Write(v.Value)
		}
	default:
		v.Value, v.Time, v.Deleted = body, time.Now().UnixNano(), r.Method == http.MethodDelete
		_, err = n.askMajority(v)
	}

	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

// read returns the newest version of a majority, after it has repaired that majority.
func (n *node) read(newest version) (version, error) {
	answers, err := n.askMajority(newest)
	differ := false
	for _, v := range answers {
		if differ = differ || v.Time != answers[0].Time; v.Time > newest.Time {
			newest = v
		}
	}

	if err == nil && differ {
		_, err = n.askMajority(newest)
	}
	return newest, err
}

// askMajority sends a version to all nodes, and returns the versions of the first majority.
func (n *node) askMajority(v version) (answers []version, err error) {
	request, _ := json.Marshal(v)
	results := make(chan *version, len(n.members))
	for _, address := range n.members {
		go func() { results <- n.ask(address, request) }()
	}

	for range n.members {
		if answer := <-results; answer != nil {
			answers = append(answers, *answer)
		}
		if len(answers) > len(n.members)/2 {
			return answers, nil
		}
	}
	return nil, errors.New("no quorum")
}

// ask returns nil if the node does not answer.
func (n *node) ask(address string, request []byte) *version {
	response, err := n.peers.Post("http://"+address, "application/json", bytes.NewReader(request))
	if err != nil {
		return nil
	}
	defer response.Body.Close()

	var v version
	if body, err := io.ReadAll(response.Body); err != nil || json.Unmarshal(body, &v) != nil {
		return nil
	}
	return &v
}
