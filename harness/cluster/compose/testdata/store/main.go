// A store for keys that are written once. It writes to all nodes and reads from any that has the
// key. With SYNC=no it loses acknowledged writes when all nodes lose power.
package main

import (
	"bytes"
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"
)

var (
	mu     sync.Mutex
	values = map[string]string{}
	client = http.Client{Timeout: time.Second}
)

func main() {
	if len(os.Args) > 1 && os.Args[1] == "ping" {
		if _, err := client.Get("http://" + os.Args[2] + "/local/ping"); err != nil {
			log.Fatal(err)
		}
		return
	}
	old, _ := os.ReadFile("/data/log")
	old = old[:bytes.LastIndexByte(old, '\n')+1]
	for line := range strings.Lines(string(old)) {
		key, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		values[key] = value
	}
	file, err := os.OpenFile("/data/log", os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err := errors.Join(err, file.Truncate(int64(len(old)))); err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("/local/{key}", func(w http.ResponseWriter, r *http.Request) {
		body, unread := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		key := r.PathValue("key")
		if value, ok := values[key]; r.Method != http.MethodPut && ok {
			_, _ = io.WriteString(w, value)
		} else if r.Method != http.MethodPut || unread != nil {
			w.WriteHeader(http.StatusNotFound)
		} else if _, err := file.WriteString(key + " " + string(body) + "\n"); err != nil ||
			os.Getenv("SYNC") != "no" && file.Sync() != nil {
			w.WriteHeader(http.StatusInternalServerError)
		} else {
			values[key] = string(body)
		}
	})
	http.HandleFunc("/kv/{key}", coordinate)
	log.Fatal(http.ListenAndServe(":"+os.Getenv("PORT"), nil))
}

func coordinate(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	for node := range strings.SplitSeq(os.Getenv("NODES"), ",") {
		ask, _ := http.NewRequest(r.Method, "http://"+node+"/local/"+r.PathValue("key"),
			bytes.NewReader(body))
		answer, err := client.Do(ask)
		if err != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		value, err := io.ReadAll(answer.Body)
		_ = answer.Body.Close()
		switch ok := answer.StatusCode == http.StatusOK; {
		case err != nil || !ok && r.Method == http.MethodPut:
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		case ok && r.Method != http.MethodPut:
			_, _ = w.Write(value)
			return
		}
	}
	if r.Method != http.MethodPut {
		w.WriteHeader(http.StatusNotFound)
	}
}
