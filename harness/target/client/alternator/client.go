package alternator

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/target/client/httpjson"
	"cartwheel/harness/target/client/login"
)

// Options configure a client. Address is required.
type Options struct {
	Address   string            // host:port
	Workload  string            // "counter": adds go to a number; otherwise to a set
	Eventual  bool              // read from one replica instead of a quorum
	Transport http.RoundTripper // default: one dedicated connection
	// Login has the access key as user and password. Without one, requests are not signed.
	Login  login.Login
	Region string // in signatures; default us-east-1
}

// New returns a client of a node. It connects with the first request.
func New(o Options) harness.Client {
	return &client{o, httpjson.New(o.Address, o.Login.HTTP(o.Transport, login.Scheme{Add: o.sign}))}
}

type client struct {
	o    Options
	node *httpjson.Node
}

// An attribute is a DynamoDB value. Exactly one field is set, which determines its type.
type attribute struct {
	S  *string     `json:",omitzero"`
	N  *string     `json:",omitzero"`
	SS []string    `json:",omitzero"`
	L  []attribute `json:",omitzero"`
}

type item map[string]attribute

type request struct {
	TableName                 string
	Key, Item                 item   `json:",omitzero"`
	ConsistentRead            bool   `json:",omitzero"`
	UpdateExpression          string `json:",omitzero"`
	ConditionExpression       string `json:",omitzero"`
	ExpressionAttributeValues item   `json:",omitzero"`
}

// historyValue returns the value in the form that histories use.
func (a attribute) historyValue() (string, error) {
	switch {
	case a.S != nil:
		return *a.S, nil
	case a.N != nil:
		return *a.N, nil
	}

	items := a.SS
	for _, element := range a.L {
		text, err := element.historyValue()
		if err != nil {
			return "", err
		}
		items = append(items, text)
	}

	if items == nil {
		return "", errors.New("the item's attribute v is missing or has an unexpected type")
	}
	text, err := json.Marshal(map[string][]string{"items": items})
	return string(text), err
}

func (c *client) Get(ctx context.Context, key string, _ harness.ReadOptions) (r harness.Reading, err error) {
	var answer struct{ Item item }
	err = c.call(ctx, "GetItem", request{Key: item{"k": {S: &key}}, ConsistentRead: !c.o.Eventual}, &answer)
	if err != nil || answer.Item == nil {
		return r, err
	}
	value, err := answer.Item["v"].historyValue()
	if err != nil {
		return r, err
	}
	return harness.Reading{Siblings: []harness.Sibling{{Value: value}}}, nil
}

func (c *client) Put(
	ctx context.Context, key, value string, _ []byte, _ harness.WriteOptions,
) (r harness.Reading, err error) {
	return r, c.call(ctx, "PutItem", request{Item: item{"k": {S: &key}, "v": {S: &value}}}, nil)
}

func (c *client) Delete(
	ctx context.Context, key string, _ []byte, _ harness.WriteOptions,
) (r harness.Reading, err error) {
	return r, c.call(ctx, "DeleteItem", request{Key: item{"k": {S: &key}}}, nil)
}

func (c *client) Do(ctx context.Context, op harness.Op) (harness.Reading, error) {
	r := request{Key: item{"k": {S: &op.Key}}}
	switch {
	case op.F == harness.CAS:
		r.UpdateExpression, r.ConditionExpression = "SET v = :new", "v = :old"
		r.ExpressionAttributeValues = item{":new": {S: &op.Value}, ":old": {S: &op.Element}}
	case op.F == harness.Add && c.o.Workload == "counter":
		r.UpdateExpression = "ADD v :more"
		r.ExpressionAttributeValues = item{":more": {N: &op.Element}}
	case op.F == harness.Add:
		r.UpdateExpression = "ADD v :more"
		r.ExpressionAttributeValues = item{":more": {SS: []string{op.Element}}}
	case op.F == harness.Append:
		r.UpdateExpression = "SET v = list_append(if_not_exists(v, :none), :more)"
		r.ExpressionAttributeValues = item{":none": {L: []attribute{}}, ":more": {L: []attribute{{S: &op.Element}}}}
	default:
		return harness.Reading{}, harness.NotDone(fmt.Errorf("unsupported function %q", op.F))
	}
	return harness.Reading{}, c.call(ctx, "UpdateItem", r, nil)
}

func (c *client) Close() error { return c.node.Close() }

// call sends a request, and marks errors that prove that it had no effect.
func (c *client) call(ctx context.Context, action string, r request, answer any) error {
	r.TableName = "cartwheel"
	err := c.node.Call(ctx, httpjson.Request{
		Method: http.MethodPost,
		Path:   "/",
		Body:   r,
		Header: http.Header{
			"Content-Type": {"application/x-amz-json-1.0"},
			"X-Amz-Target": {"DynamoDB_20120810." + action},
		},
	}, answer)

	refused, ok := errors.AsType[*httpjson.StatusError](err)
	if !ok || refused.Status != http.StatusBadRequest {
		return err
	}

	var problem struct {
		Type string `json:"__type"`
	}
	_ = json.Unmarshal(refused.Body, &problem) // an answer without a type proves nothing

	switch {
	case strings.HasSuffix(problem.Type, "#ConditionalCheckFailedException"):
		return harness.ErrOtherValue
	case authErrorPattern.MatchString(problem.Type):
		return harness.NotDone(login.MarkRefused(err))
	case refusalPattern.MatchString(problem.Type):
		return harness.NotDone(err)
	}
	return err
}

// refusalPattern matches the types of errors about the request itself, which is then not executed
// (alternator/error.hh of ScyllaDB).
var refusalPattern = regexp.MustCompile(`#(Validation|ResourceNotFound|UnknownOperation)Exception$`)
