package reference

import (
	"cmp"
	"context"
	"errors"
	"slices"

	spb "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
	"cartwheel/store/transport"
)

// asRotator returns the cluster as a Rotator, or nil if it has no credentials.
func asRotator(c harness.Cluster) harness.Rotator {
	if r, able := c.(harness.Rotator); able && len(r.UnauthorizedClients()) > 0 {
		return r
	}
	return nil
}

// rotateCredentials performs one step of credential rotation, and checks that the node then admits
// operators and nobody else.
func (t *Target) rotateCredentials(
	ctx context.Context, c harness.Cluster, n harness.NodeID, step harness.Rotation,
) (string, error) {
	r := asRotator(c)
	if r == nil {
		return "", errors.New("the cluster has no credentials")
	}
	if _, err := fetchStatus(ctx, c, n); err != nil {
		return "", err
	}
	if err := r.Rotate(step); err != nil {
		return "", err
	}

	for _, who := range append(r.UnauthorizedClients(), harnessClientNumber) {
		_, err := callAdminAsClient(ctx, c, who, n, adaptAdminMethod((*client.Admin).Status))
		denied := errors.Is(err, store.ErrDenied)
		if err != nil && !denied {
			return "", err
		}
		t.expectContract(n, denied || who == harnessClientNumber,
			"it grants operator access to a wrong token or a client")
		t.expectContract(n, !denied || who != harnessClientNumber, "it refuses the operators' token")
	}
	return "admits operators, and nobody else", nil
}

// replaceCertAuthority replaces the certificate authority of a quiescent cluster, in which a failed
// connection can have no other cause. The node must use the newest valid files at each step.
func (t *Target) replaceCertAuthority(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	r := asRotator(c)
	if r == nil {
		return nil
	}

	for i, step := range []harness.Rotation{
		harness.TrustNewCA, harness.IssueCredentials, harness.TrustNewCA, harness.EmptyCredentialFiles,
		harness.IssueCredentials,
	} {
		if _, err := t.rotateCredentials(ctx, c, n, step); err != nil {
			return err
		}
		if i == 0 {
			continue // no certificate has been replaced
		}
		present, former := r.UnconnectedOperators()
		_, err := callAdminAsClient(ctx, c, present, n, adaptAdminMethod((*client.Admin).Status))
		t.expectContract(n, err == nil, "an operator cannot connect while certificates are replaced: %v", err)
		_, err = callAdminAsClient(ctx, c, former, n, adaptAdminMethod((*client.Admin).Status))
		trusted := step == harness.IssueCredentials
		t.expectContract(n, trusted == (err == nil),
			"the former authority is trusted: %t; the error of an operator with its certificate: %v", trusted, err)
	}
	return nil
}

// checkPrivilegedCallsDenied calls every peer and admin method as an ordinary client, and expects
// each call to be denied.
func (t *Target) checkPrivilegedCallsDenied(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	r := asRotator(c)
	if r == nil {
		return nil
	}

	conn, closer, err := dial(c, slices.Min(r.UnauthorizedClients()), n) // has the certificate of a client
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()

	for _, name := range transport.FrequentMethods {
		err := rpc.Decode(callOverStream(ctx, conn, name))
		t.expectContract(n, errors.Is(err, store.ErrDenied) || rpc.Unanswered(err),
			"it lets a client call %s over a stream: %v", name, err)
	}

	for _, service := range []grpc.ServiceDesc{
		storepb.Peer_ServiceDesc, storepb.PeerKeys_ServiceDesc, storepb.Admin_ServiceDesc,
	} {
		for _, m := range service.Methods {
			name := "/" + service.ServiceName + "/" + m.MethodName
			err := rpc.Decode(conn.Invoke(ctx, name, &emptypb.Empty{}, &emptypb.Empty{}))
			t.expectContract(n, errors.Is(err, store.ErrDenied) || rpc.Unanswered(err), "it lets a client call %s: %v",
				name, err)
		}
	}
	return closer()
}

// callOverStream makes one call with an empty request over a new call stream.
func callOverStream(ctx context.Context, conn grpc.ClientConnInterface, method string) error {
	s, err := storepb.NewTrunkClient(conn).Carry(ctx)
	if err != nil {
		return err
	}

	// If the stream has ended, Recv says why.
	_ = s.Send(&storepb.Batch{Calls: []*storepb.Call{{Number: 1, Method: method}}})
	for {
		b, err := s.Recv()
		if err != nil {
			return err
		}
		if answers := b.GetAnswers(); len(answers) > 0 {
			st := &spb.Status{}
			return cmp.Or(proto.Unmarshal(answers[0].GetStatus(), st), status.ErrorProto(st))
		}
	}
}
