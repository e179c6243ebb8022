package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"cartwheel/store"
)

// keyQueryParamsByMethod are the parameters of each method of /v1/keys/KEY. A delete without a
// context reads first.
var keyQueryParamsByMethod = map[string]string{
	http.MethodGet:    "n, r, pr, node-confirms, mode, repair, not-found, floor, timeout",
	http.MethodPut:    "n, w, pw, dw, node-confirms, mode, durability, ttl, timeout",
	http.MethodDelete: "n, r, pr, w, pw, dw, node-confirms, mode, durability, timeout",
}

// parseKeyOptions parses the options in a request's query. copies is the key's N. The node checks
// the options' ranges.
func parseKeyOptions(r *http.Request, copies int) (read store.ReadOptions, write store.WriteOptions, err error) {
	query, err := parseQuery(r)
	if err != nil {
		return read, write, err
	}

	allowed := cmp.Or(keyQueryParamsByMethod[r.Method], keyQueryParamsByMethod[http.MethodGet]) // HEAD is like GET
	if n, err := strconv.Atoi(query.Get("n")); err == nil && n > 0 {
		copies = n
	}

	counts := map[string]*int{
		"n": &read.N, "r": &read.R, "pr": &read.PR, "node-confirms": &read.NodeConfirms,
		"w": &write.W, "pw": &write.PW, "dw": &write.DW,
	}

	for _, given := range slices.Sorted(maps.Keys(query)) {
		name, text := strings.ReplaceAll(given, "_", "-"), query.Get(given)
		switch {
		case !slices.Contains(strings.Split(allowed, ", "), name):
			err = fmt.Errorf("%s has only %s; write a ? in a key as %%3F", r.Method, allowed)
		case counts[name] != nil:
			*counts[name], err = parseReplicaCount(text, copies)
		case name == "mode":
			read.Mode, err = parseMode(text)
		case name == "repair":
			read.Repair, err = store.ParseRepair(text)
		case name == "not-found":
			read.NotFound, err = store.ParseNotFound(text)
		case name == "floor":
			read.Floor, err = decodeBase64(text)
		case name == "durability":
			write.Durability, err = store.ParseDurability(text)
		case name == "timeout":
			read.Timeout, err = parseDuration(text)
		case name == "ttl":
			write.TTL, err = parseDuration(text)
		}
		if err != nil {
			return read, write, httpErrorf(http.StatusBadRequest, "parameter %.40q: %.200v", given, err)
		}
	}

	write.N, write.NodeConfirms = read.N, read.NodeConfirms
	write.Mode, write.Timeout = read.Mode, read.Timeout
	return read, write, nil
}

// parseReplicaCount parses a number of replicas, or one of Riak's words for it.
func parseReplicaCount(text string, copies int) (int, error) {
	words := map[string]int{"default": 0, "one": 1, "quorum": copies/2 + 1, "all": copies}
	if n, ok := words[text]; ok {
		return n, nil
	}
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0, errors.New("want a number of replicas, one, quorum, all or default")
	}
	return int(n), nil
}

func parseMode(text string) (store.Mode, error) {
	for _, mode := range []store.Mode{store.Sloppy, store.Strict} {
		if text == mode.String() {
			return mode, nil
		}
	}
	return 0, errors.New("want sloppy or strict")
}

func parseDuration(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if err != nil || d < 0 {
		return 0, errors.New("want a duration with its unit, such as 500ms, 30s or 24h")
	}
	return d, nil
}
