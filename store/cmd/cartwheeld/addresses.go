package main

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"cartwheel/store"
)

// defaultPort is the port of --listen if that flag is not set.
const defaultPort = "7070"

// A listenPort is an address on which the node listens.
type listenPort struct {
	flag, address string
	authenticated bool   // every caller needs a certificate
	remedy        string // for error messages: how to authenticate the callers, if that is possible
}

// isExposed reports whether other machines can use the port without authentication.
func (p listenPort) isExposed() bool { return !p.authenticated && !isLoopback(p.address) }

// ports returns all ports of the node. The admin token authenticates none of them, because each
// port that serves Admin also serves data.
func (s *settings) ports() []listenPort {
	authenticated, remedy := s.tls.authenticatesAll(), "require certificates with --tls-cert, "
	if s.tls.optional {
		remedy = "leave out --tls-client-cert-optional, "
	}

	return slices.DeleteFunc([]listenPort{
		{"--listen", s.listen, authenticated, remedy},
		{"--admin-listen", s.adminListen, authenticated, remedy},
		{"--http-listen", s.httpListen, authenticated, remedy}, // --http-plaintext needs loopback anyway
		{"--debug-listen", s.debugListen, false, ""},
	}, func(p listenPort) bool { return p.address == "" })
}

// defaultListenAddress returns the default of --listen. If others expect the node at an address
// other than loopback, that is every interface even without authentication. The node then refuses
// to start, instead of running where no peer finds it.
func (s *settings) defaultListenAddress() string {
	advertised := cmp.Or(s.advertisedAddress(), "127.0.0.1:"+defaultPort)
	if s.allowUnauthenticated || s.tls.authenticatesAll() || !isLoopback(advertised) {
		return ":" + defaultPort
	}
	host, _, _ := net.SplitHostPort(advertised)
	return net.JoinHostPort(host, defaultPort)
}

// checkAddresses checks the node's addresses, and the flags that select its cluster.
func (s *settings) checkAddresses() (errs flagErrors) {
	switch {
	case len(s.members) == 0 && len(s.join) == 0:
		errs = append(errs, errors.New(
			"one of --members and --join is required: begin a cluster with all its nodes as n1=host:port,n2=host:port and so on, or join one by host:port of some of its nodes"))
	case len(s.members) == 0 && s.advertise == "":
		errs = append(errs,
			errors.New("--advertise is required with --join: host:port at which the other nodes reach this one"))
	case len(s.members) == 0 && !slices.ContainsFunc(s.join, func(a string) bool { return a != s.advertise }):
		errs = append(errs,
			fmt.Errorf("--join names only this node, %s: name other nodes, which are members already", s.advertise))
	}

	for _, p := range s.ports() {
		errs = append(errs, checkAddress(p.flag, p.address, false))
	}

	if s.advertise != "" {
		errs = append(errs, checkAddress("--advertise", s.advertise, true))
	}

	for _, a := range s.join {
		errs = append(errs, checkAddress("--join", a, true))
	}

	for _, m := range s.members {
		id, address, ok := strings.Cut(m, "=")
		if !ok || id == "" {
			errs = append(errs, fmt.Errorf("--members: %q is not of the form id=host:port", m))
			continue
		}
		errs = append(errs, checkAddress("--members", strings.TrimSpace(address), true))
	}

	errs.addIf(s.httpPlaintext && s.tls.enabled() && !isLoopback(s.httpListen),
		"with --http-plaintext, --http-listen %q has no TLS, and the other ports do: let it "+
			"listen on 127.0.0.1, behind a proxy with TLS", s.httpListen)
	errs.addIf(s.adminListen != "" && s.adminListen == s.listen,
		"--admin-listen and --listen are both %s: two ports are needed", s.listen)
	if errors.Join(errs...) == nil && len(s.members) > 0 && s.isFirstStart() {
		errs = append(errs, s.checkInitialMembers()...)
	}

	for _, p := range s.ports() {
		errs.addIf(p.isExposed() && !s.allowUnauthenticated && checkAddress(p.flag, p.address, false) == nil,
			"%s %s would serve other machines without authentication: use a loopback address such as 127.0.0.1, "+
				"%sor open it to everybody who reaches it with --allow-unauthenticated", p.flag, p.address, p.remedy)
	}
	return errs
}

// checkAddress checks that an address has a port, and a host if others shall reach it.
func checkAddress(flag, address string, host bool) error {
	h, port, err := net.SplitHostPort(address)
	switch {
	case err != nil:
		return fmt.Errorf("%s: %q is not of the form host:port, such as %s",
			flag, address, net.JoinHostPort(address, defaultPort))
	case port == "" || host && h == "":
		return fmt.Errorf("%s: %q lacks the host or the port: want host:port", flag, address)
	}
	return nil
}

// isLoopback reports whether only this machine reaches an address.
func isLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// isFirstStart reports whether there is no data yet, so that --members defines the cluster.
func (s *settings) isFirstStart() bool {
	if s.restore != "" {
		return false
	}
	_, err := os.Stat(filepath.Join(s.data, "data"))
	return s.storage == "memory" || errors.Is(err, os.ErrNotExist)
}

// checkInitialMembers checks the members of a new cluster.
func (s *settings) checkInitialMembers() (errs flagErrors) {
	members := s.memberList()
	errs.addIf(len(members) < s.replicas,
		"%d replicas on %d members: name all first nodes in --members, or keep fewer copies until more nodes "+
			"join, with --replicas %d --read-quorum %[3]d --write-quorum %[3]d",
		s.replicas, len(members), len(members))
	errs.addIf(!slices.ContainsFunc(members, func(m store.Member) bool { return string(m.ID) == s.id }),
		"--id %q is not among the members: --members names every first node, this one too", s.id)

	for _, seed := range s.join {
		errs.addIf(!slices.ContainsFunc(members, func(m store.Member) bool { return m.Address == seed }),
			"--members begins a new cluster, and --join %s enters another: leave out --members to join it", seed)
	}
	return errs
}
