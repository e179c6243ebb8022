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

// Subject names in certificates.
const (
	nodeCert     = "node"
	operatorCert = "operator"
	clientCert   = "client"
)

// previousOperatorCert names the files of the previous operator certificate.
const previousOperatorCert = "former"

// Client numbers of the harness's own connections. Client -1 is a regular operator.
const (
	callerWithOldToken   = -2 - iota // has the previous token
	tokenlessCaller                  // has an empty token
	callerWithNodeCert               // has the token, and the certificate of a node
	callerWithClientCert             // has the token, and the certificate of a client
	newcomer                         // this number and below: see [Cluster.UnconnectedOperators]
)

// secrets holds the certificates and the operator token of a cluster with real gRPC. They are real
// files, which the store's production code reads. No result depends on their contents. A nil
// *secrets disables TLS.
type secrets struct {
	dir          string
	issueCount   atomic.Int64 // number of times the certificates and token were issued
	newestCADir  string       // folder of the newest certificate authority
	newestCACert []byte       // that authority's certificate

	mu               sync.Mutex                     // guards the rest
	callers          map[string]*credentials.Source // by name; reused, which tests that they reload
	usesPreviousCert map[harness.NodeID]bool        // newcomers that use the previous certificate
}

func newSecrets() (s *secrets, err error) {
	s = &secrets{callers: map[string]*credentials.Source{}, usesPreviousCert: map[harness.NodeID]bool{}}
	if s.dir, err = os.MkdirTemp("", "cartwheel-secrets-"); err != nil {
		return nil, err
	}
	if err = s.trustNextAuthority(); err == nil {
		err = s.reissue()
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

func operatorToken(number int64) string { return fmt.Sprintf("token-of-a-simulation-%06d", number) }

func oneYearValidity() credentials.Period {
	return credentials.Period{From: time.Now().Add(-time.Hour), Until: time.Now().AddDate(1, 0, 0)}
}

// trustNextAuthority creates the next certificate authority, and trusts it in addition to the
// current one.
func (s *secrets) trustNextAuthority() error {
	next := s.path(fmt.Sprint("authority-", s.issueCount.Load()))
	if next == s.newestCADir {
		return nil
	}
	if err := os.Mkdir(next, 0o700); err != nil {
		return err
	}
	if _, err := credentials.OpenAuthority(next, rand.Reader, oneYearValidity()); err != nil {
		return err
	}

	own, err := os.ReadFile(filepath.Join(next, "ca.pem"))
	if err != nil {
		return err
	}

	bundle := slices.Concat(s.newestCACert, own)
	s.newestCADir, s.newestCACert = next, own
	return os.WriteFile(s.path("ca.pem"), bundle, 0o600)
}

// reissue replaces all certificates with ones from the newest authority, and replaces the token.
func (s *secrets) reissue() error {
	authority, err := credentials.OpenAuthority(s.newestCADir, rand.Reader, oneYearValidity())
	if err != nil {
		return err
	}
	if s.issueCount.Load() > 0 {
		if err := moveCertFiles(s.files(operatorCert), s.files(previousOperatorCert)); err != nil {
			return err
		}
	}

	for _, name := range []string{nodeCert, operatorCert, clientCert} {
		issued, err := authority.Issue(name, nil, oneYearValidity())
		if err := errors.Join(err, moveCertFiles(issued, s.files(name))); err != nil {
			return err
		}
	}
	return os.WriteFile(s.path("token"), []byte(operatorToken(s.issueCount.Add(1))+"\n"), 0o600)
}

func moveCertFiles(from, to credentials.Files) error {
	return errors.Join(os.Rename(from.Cert, to.Cert), os.Rename(from.Key, to.Key))
}

func (s *secrets) files(name string) credentials.Files {
	return credentials.Files{Cert: s.path(name + ".pem"), Key: s.path(name + ".key"), CA: s.path("ca.pem")}
}

func (s *secrets) openCredentials(name string) (*credentials.Source, error) {
	return credentials.Open(s.files(name), slog.New(slog.DiscardHandler))
}

// serverOptions returns a node's TLS option and its authorization interceptors.
func (s *secrets) serverOptions() (grpc.ServerOption, []grpc.UnaryServerInterceptor, error) {
	if s == nil {
		return grpc.EmptyServerOption{}, nil, nil
	}
	source, err := s.openCredentials(nodeCert)
	if err != nil {
		return nil, nil, err
	}
	secret, err := credentials.OpenToken(s.path("token"))
	guard := transport.Guard{Peers: []string{nodeCert}, Admins: []string{operatorCert}}
	return grpc.Creds(source.Server(false)),
		[]grpc.UnaryServerInterceptor{guard.Interceptor(), transport.RequireAdminToken(secret.Admits)}, err
}

// dialOptions returns the TLS and token options for the connections of a node or a client.
func (s *secrets) dialOptions(who harness.NodeID) ([]grpc.DialOption, error) {
	if s == nil {
		return nil, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()

	name, bearer := operatorCert, func() string { return operatorToken(s.issueCount.Load()) }
	switch {
	case who == clientName(callerWithOldToken):
		bearer = func() string { return operatorToken(s.issueCount.Load() - 1) }
	case who == clientName(tokenlessCaller):
		bearer = func() string { return "" }
	case who == clientName(callerWithClientCert), clientGroupOf(who) == harness.Clients:
		name = clientCert
	case s.usesPreviousCert[who]:
		name = previousOperatorCert
	case who == clientName(callerWithNodeCert), !strings.HasPrefix(string(who), "c-"):
		name = nodeCert
	}

	if s.callers[name] == nil {
		source, err := s.openCredentials(name)
		if err != nil {
			return nil, err
		}
		s.callers[name] = source
	}

	return []grpc.DialOption{
		grpc.WithTransportCredentials(s.callers[name].Client()), grpc.WithAuthority(nodeCert),
		rpc.WithBearer(bearer),
	}, nil
}

var _ harness.Rotator = (*Cluster)(nil)

// Rotate performs one step of a credential rotation. Calls must not overlap.
func (c *Cluster) Rotate(step harness.Rotation) error {
	switch s := c.secrets; {
	case s == nil:
		return fmt.Errorf("only the cluster %s has certificates", BackendGRPC)
	case step == harness.IssueCredentials:
		return s.reissue()
	case step == harness.EmptyCredentialFiles:
		return errors.Join(os.Truncate(s.files(nodeCert).Key, 0), os.Truncate(s.path("token"), 0))
	default:
		return s.trustNextAuthority()
	}
}

// UnconnectedOperators returns two unused client numbers for [Cluster.Conn]. Both are operators:
// the first has the current certificate, and the second the previous one. The cluster must be
// running with Options.Secure.
func (c *Cluster) UnconnectedOperators() (present, former int) {
	s := c.secrets
	s.mu.Lock()
	defer s.mu.Unlock()
	present = newcomer - 2*len(s.usesPreviousCert)
	s.usesPreviousCert[clientName(present-1)] = true
	return present, present - 1
}

// UnauthorizedClients returns the client numbers, for [Cluster.Conn], of clients that have only one
// of an operator's two credentials (certificate and token).
func (c *Cluster) UnauthorizedClients() []int {
	if !c.opts.GRPC || !c.opts.Secure {
		return nil
	}
	return []int{callerWithOldToken, tokenlessCaller, callerWithNodeCert, callerWithClientCert}
}
