package sim

import (
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"cartwheel/harness"
	"cartwheel/store/credentials"
	"cartwheel/store/rpc"
	"cartwheel/store/transport"
)

// Names in certificates.
const (
	ofNodes     = "node"
	ofOperators = "operator"
	ofClients   = "client"
)

// Numbers of the harness's own connections.
const (
	operator       = -1 - iota
	formerOperator // has the token that was replaced last
	pretender      // has the token, and the certificate of a client
)

// secrets are the certificates and the operators' token of a cluster with real gRPC. They are in
// real files, which the store's own code reads. No result depends on their bytes. A nil one secures
// nothing.
type secrets struct {
	dir     string
	issued  atomic.Int64 // how often certificates and token were made
	next    string       // folder of the newest authority
	trusted []byte       // its certificate
}

func newSecrets() (s *secrets, err error) {
	s = new(secrets)
	if s.dir, err = os.MkdirTemp("", "cartwheel-secrets-"); err != nil {
		return nil, err
	}
	if err = s.trust(); err == nil {
		err = s.issue()
	}
	if err != nil {
		return nil, errors.Join(err, s.remove())
	}
	return s, nil
}

func (s *secrets) remove() error {
	if s == nil {
		return nil
	}
	return os.RemoveAll(s.dir)
}

func (s *secrets) path(name string) string { return filepath.Join(s.dir, name) }

func token(number int64) string { return fmt.Sprintf("token-of-a-simulation-%06d", number) }

func aYear() credentials.Period {
	return credentials.Period{From: time.Now().Add(-time.Hour), Until: time.Now().AddDate(1, 0, 0)}
}

// trust makes the next authority, and has everybody trust it beside the present one.
func (s *secrets) trust() error {
	next := s.path(fmt.Sprint("authority-", s.issued.Load()))
	if next == s.next {
		return nil
	}
	if err := os.Mkdir(next, 0o700); err != nil {
		return err
	}
	if _, err := credentials.OpenAuthority(next, rand.Reader, aYear()); err != nil {
		return err
	}
	own, err := os.ReadFile(filepath.Join(next, "ca.pem"))
	if err != nil {
		return err
	}
	both := slices.Concat(s.trusted, own)
	s.next, s.trusted = next, own
	return os.WriteFile(s.path("ca.pem"), both, 0o600)
}

// issue replaces all certificates by those of the newest authority, and the token.
func (s *secrets) issue() error {
	authority, err := credentials.OpenAuthority(s.next, rand.Reader, aYear())
	if err != nil {
		return err
	}
	for _, name := range []string{ofNodes, ofOperators, ofClients} {
		made, err := authority.Issue(name, nil, aYear())
		if err := errors.Join(err, os.Rename(made.Cert, s.path(name+".pem")),
			os.Rename(made.Key, s.path(name+".key"))); err != nil {
			return err
		}
	}
	return os.WriteFile(s.path("token"), []byte(token(s.issued.Add(1))+"\n"), 0o600)
}

func (s *secrets) open(name string) (*credentials.Source, error) {
	return credentials.Open(credentials.Files{
		Cert: s.path(name + ".pem"), Key: s.path(name + ".key"), CA: s.path("ca.pem"),
	}, slog.New(slog.DiscardHandler))
}

// server returns what secures a node.
func (s *secrets) server() (grpc.ServerOption, []grpc.UnaryServerInterceptor, error) {
	if s == nil {
		return grpc.EmptyServerOption{}, nil, nil
	}
	source, err := s.open(ofNodes)
	if err != nil {
		return nil, nil, err
	}
	secret, err := credentials.OpenToken(s.path("token"))
	guard := transport.Guard{Peers: []string{ofNodes}, Admins: []string{ofOperators}}
	return grpc.Creds(source.Server(false)),
		[]grpc.UnaryServerInterceptor{guard.Interceptor(), transport.ForBearers(secret.Admits)}, err
}

// client returns what secures the connections of a node or a client.
func (s *secrets) client(who harness.NodeID) ([]grpc.DialOption, error) {
	if s == nil {
		return nil, nil
	}
	name, behind := ofNodes, int64(0)
	switch {
	case who == clientName(operator):
		name = ofOperators
	case who == clientName(formerOperator):
		name, behind = ofOperators, 1
	case who == clientName(pretender), crowd(who) == harness.Clients:
		name = ofClients
	}
	source, err := s.open(name)
	if err != nil {
		return nil, err
	}
	return []grpc.DialOption{
		grpc.WithTransportCredentials(source.Client()), grpc.WithAuthority(ofNodes),
		rpc.WithBearer(func() string { return token(s.issued.Load() - behind) }),
	}, nil
}

// Rotate does one of the two steps in which operators replace credentials: everybody trusts a new
// authority, or gets its certificates and a new token. Calls must not overlap.
func (c *Cluster) Rotate(second bool) error {
	switch {
	case c.secrets == nil:
		return fmt.Errorf("only the cluster %s has certificates", WorldGRPC)
	case second:
		return c.secrets.issue()
	}
	return c.secrets.trust()
}

// Strangers returns the numbers of clients, for [Cluster.Conn], that are no operators but have one
// of their two credentials.
func (c *Cluster) Strangers() []int {
	if !c.opts.GRPC || !c.opts.Secure {
		return nil
	}
	return []int{formerOperator, pretender}
}
