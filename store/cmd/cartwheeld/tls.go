package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"

	"github.com/spf13/pflag"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"cartwheel/store/credentials"
	"cartwheel/store/machine"
	"cartwheel/store/transport"
)

// tlsSettings are the flags for TLS. Without files there is no TLS.
type tlsSettings struct {
	files    credentials.Files
	optional bool
	guard    transport.Guard
}

func (s *tlsSettings) registerFlags(f *pflag.FlagSet) {
	f.StringVar(&s.files.Cert, "tls-cert", "",
		"file of this node's certificate, for the host of its address and for both server and client use.\n"+
			"With it, clients and peers are served by TLS only. The files of --tls-cert, --tls-key and --tls-ca may be replaced at any time")
	f.StringVar(&s.files.Key, "tls-key", "", "file of its private key")
	f.StringVar(&s.files.CA, "tls-ca", "", "file of the authorities that sign the certificates of nodes and clients")
	f.BoolVar(&s.optional, "tls-client-cert-optional", false,
		"also serve clients without a certificate; other nodes and operators always need one")
	f.StringSliceVar(&s.guard.Peers, "tls-peer-names", nil,
		"DNS names of nodes: other nodes need a certificate with one of them; required with --tls-cert")
	f.StringSliceVar(&s.guard.Admins, "tls-admin-names", nil,
		"DNS names of operators: they need a certificate with one of them; required with --tls-cert")
}

func (s *tlsSettings) enabled() bool { return s.files != credentials.Files{} }

// authenticatesAll reports whether every caller needs a certificate.
func (s *tlsSettings) authenticatesAll() bool { return s.enabled() && !s.optional }

func (s *tlsSettings) validate() (errs flagErrors) {
	switch {
	case s.enabled() && (s.files.Cert == "" || s.files.Key == "" || s.files.CA == ""):
		errs = append(errs, errors.New("--tls-cert, --tls-key and --tls-ca are given together or not at all"))
	case !s.enabled() && (s.optional || len(s.guard.Peers)+len(s.guard.Admins) > 0):
		errs = append(errs, errors.New(
			"--tls-client-cert-optional, --tls-peer-names and --tls-admin-names need --tls-cert, --tls-key and --tls-ca"))
	}

	errs.addIf(s.enabled() && len(s.guard.Peers) == 0,
		"--tls-peer-names is required with TLS, to tell nodes from clients: the DNS names in the nodes' certificates")
	errs.addIf(s.enabled() && len(s.guard.Admins) == 0,
		"--tls-admin-names is required with TLS, to tell operators from clients: the DNS names in their certificates")
	return errs
}

// A securityOptions has the options for TLS and authorization.
type securityOptions struct {
	server    []grpc.ServerOption
	intercept []grpc.UnaryServerInterceptor // run for each call that is served
	dial      []grpc.DialOption             // for connections to other nodes
	http      *tls.Config                   // for --http-listen; nil: no TLS
}

// loadSecurity returns the options for TLS and, if there is a token file, for the operators' token.
func (s *settings) loadSecurity(log *slog.Logger) (securityOptions, error) {
	secure, err := s.tls.load(log)
	if err != nil || s.adminTokenFile == "" {
		return secure, err
	}
	token, err := credentials.OpenToken(s.adminTokenFile)
	if err != nil {
		return securityOptions{}, fmt.Errorf("--admin-token-file: %w", err)
	}
	secure.intercept = append(secure.intercept, transport.RequireAdminToken(token.Admits))
	return secure, nil
}

// load reads the certificates, if there are any.
func (s *tlsSettings) load(log *slog.Logger) (securityOptions, error) {
	if !s.enabled() {
		plain := grpc.WithTransportCredentials(machine.WithSocketDial(insecure.NewCredentials()))
		return securityOptions{dial: []grpc.DialOption{plain}}, nil
	}

	source, err := credentials.Open(s.files, log)
	if err != nil {
		return securityOptions{}, err
	}

	return securityOptions{
		server:    []grpc.ServerOption{grpc.Creds(source.Server(s.optional))},
		intercept: []grpc.UnaryServerInterceptor{s.guard.Interceptor()},
		http:      source.ServerConfig(s.optional),
		dial:      []grpc.DialOption{grpc.WithTransportCredentials(machine.WithSocketDial(source.Client()))},
	}, nil
}
