package sim

import (
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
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

// ofFormer names the files of the operators' certificate that was replaced last.
const ofFormer = "former"

// Numbers of the harness's own connections.
const (
	formerOperator = -2 - iota // has the token that was replaced last; -1 is an operator
	tokenless                  // has an empty token
	colleague                  // has the token, and the certificate of a node
	pretender                  // has the token, and the certificate of a client
	newcomer                   // and all below it, see [Cluster.Newcomers]
)

// secrets are the certificates and the operators' token of a cluster with real gRPC. They are in
// real files, which the store's own code reads. No result depends on their bytes. A nil one secures
// nothing.
type secrets struct {
	dir     string
	issued  atomic.Int64 // how often certificates and token were made
	next    string       // folder of the newest authority
	trusted []byte       // its certificate

	mu      sync.Mutex                     // guards the rest
	callers map[string]*credentials.Source // by name; they last, so they must read new files
	former  map[harness.NodeID]bool        // newcomers with the former certificate
}

func newSecrets() (s *secrets, err error) {
	s = &secrets{callers: map[string]*credentials.Source{}, former: map[harness.NodeID]bool{}}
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
	if s.issued.Load() > 0 {
		if err := move(s.files(ofOperators), s.files(ofFormer)); err != nil {
			return err
		}
	}
	for _, name := range []string{ofNodes, ofOperators, ofClients} {
		made, err := authority.Issue(name, nil, aYear())
		if err := errors.Join(err, move(made, s.files(name))); err != nil {
			return err
		}
	}
	return os.WriteFile(s.path("token"), []byte(token(s.issued.Add(1))+"\n"), 0o600)
}

func move(from, to credentials.Files) error {
	return errors.Join(os.Rename(from.Cert, to.Cert), os.Rename(from.Key, to.Key))
}

func (s *secrets) files(name string) credentials.Files {
	return credentials.Files{
		Cert: s.path(name + ".pem"), Key: s.path(name + ".key"), CA: s.path("ca.pem"),
	}
}

func (s *secrets) open(name string) (*credentials.Source, error) {
	return credentials.Open(s.files(name), slog.New(slog.DiscardHandler))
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
	s.mu.Lock()
	defer s.mu.Unlock()
	name, bearer := ofOperators, func() string { return token(s.issued.Load()) }
	switch {
	case who == clientName(formerOperator):
		bearer = func() string { return token(s.issued.Load() - 1) }
	case who == clientName(tokenless):
		bearer = func() string { return "" }
	case who == clientName(pretender), partitionGroup(who) == harness.Clients:
		name = ofClients
	case s.former[who]:
		name = ofFormer
	case who == clientName(colleague), !strings.HasPrefix(string(who), "c-"):
		name = ofNodes
	}
	if s.callers[name] == nil {
		source, err := s.open(name)
		if err != nil {
			return nil, err
		}
		s.callers[name] = source
	}
	return []grpc.DialOption{
		grpc.WithTransportCredentials(s.callers[name].Client()), grpc.WithAuthority(ofNodes),
		rpc.WithBearer(bearer),
	}, nil
}

var _ harness.Rotator = (*Cluster)(nil)

// Rotate does a step of replacing the credentials. Calls must not overlap.
func (c *Cluster) Rotate(step harness.Rotation) error {
	switch s := c.secrets; {
	case s == nil:
		return fmt.Errorf("only the cluster %s has certificates", WorldGRPC)
	case step == harness.Issue:
		return s.issue()
	case step == harness.Spoil:
		return errors.Join(os.Truncate(s.files(ofNodes).Key, 0), os.Truncate(s.path("token"), 0))
	default:
		return s.trust()
	}
}

// Newcomers returns the numbers of two operators, for [Cluster.Conn], that nobody has used. The
// second has the certificate that was replaced last. The cluster must run with credentials.
func (c *Cluster) Newcomers() (present, former int) {
	s := c.secrets
	s.mu.Lock()
	defer s.mu.Unlock()
	present = newcomer - 2*len(s.former)
	s.former[clientName(present-1)] = true
	return present, present - 1
}

// Strangers returns the numbers of clients, for [Cluster.Conn], that are no operators but have one
// of their two credentials.
func (c *Cluster) Strangers() []int {
	if !c.opts.GRPC || !c.opts.Secure {
		return nil
	}
	return []int{formerOperator, tokenless, colleague, pretender}
}
