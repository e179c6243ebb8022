package alternator

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net/http"
	"regexp"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// authErrorPattern matches the types of errors about credentials ("Common Errors" in DynamoDB's API
// reference, and alternator/error.hh of ScyllaDB).
var authErrorPattern = regexp.MustCompile(
	`#(UnrecognizedClient|InvalidSignature|IncompleteSignature|MissingAuthenticationToken|` +
		`AccessDenied|ExpiredToken)`)

// sign adds an AWS Signature Version 4 to a request, if the login has an access key.
func (o Options) sign(r *http.Request, token string) error {
	if o.Login.User == "" {
		return nil
	}

	body, err := r.GetBody()
	if err != nil {
		return err
	}

	sum := sha256.New()
	if _, err := io.Copy(sum, body); err != nil {
		return err
	}

	key := aws.Credentials{AccessKeyID: o.Login.User, SecretAccessKey: o.Login.Password, SessionToken: token}
	return v4.NewSigner().SignHTTP(r.Context(), key, r, hex.EncodeToString(sum.Sum(nil)),
		"dynamodb", cmp.Or(o.Region, "us-east-1"), time.Now())
}
