package main

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"sync/atomic"
	"time"

	"cartwheel/store/node"
)

// debugBodyBytesMax limits the addresses that /debug/pprof/symbol looks up.
const debugBodyBytesMax = 1 << 20

// startDebugServer serves metrics, profiles and health over HTTP until end is called. Without an
// address it serves nothing.
func startDebugServer(s settings, metrics http.Handler, n *node.Node, log *slog.Logger) (end func() error, err error) {
	if s.debugListen == "" {
		return func() error { return nil }, nil
	}

	listener, err := net.Listen("tcp", s.debugListen)
	if err != nil {
		return nil, fmt.Errorf("--debug-listen: %w", err)
	}

	mux := http.NewServeMux()
	mux.Handle("/metrics", metrics)
	mux.HandleFunc("/healthz", func(w http.ResponseWriter, r *http.Request) { serveHealthz(w, r, n) })
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	log.Info("serving metrics and profiles", "address", listener.Addr().String())
	listener = limitListener(listener, new(atomic.Int64), s.adminDebugConnLimit, log)

	// Give requests no grace period: scrapes are repeated anyway.
	return startHTTPServer(listener, nil, http.MaxBytesHandler(mux, debugBodyBytesMax), 0, log), nil
}

// serveHealthz answers 200 if the node accepts requests and writes, otherwise 503 with the reason.
func serveHealthz(w http.ResponseWriter, r *http.Request, n *node.Node) {
	ctx, cancel := context.WithTimeout(r.Context(), 5*time.Second)
	defer cancel()
	st, err := n.Status(ctx)
	switch {
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	case st.Fault != "":
		http.Error(w, "takes no writes: "+st.Fault, http.StatusServiceUnavailable)
	case st.Draining:
		http.Error(w, "is being drained: cartwheelctl drain --undo ends that", http.StatusServiceUnavailable)
	default:
		_, _ = fmt.Fprintln(w, "ok")
	}
}
