package columntest

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"

	"cartwheel/harness"
)

// An attribute is a value of DynamoDB.
type attribute struct {
	S  *string     `json:",omitzero"`
	N  *string     `json:",omitzero"`
	SS []string    `json:",omitzero"`
	L  []attribute `json:",omitzero"`
}

// invalid reports whether the value has several types or none, or is an empty set.
func (a attribute) invalid() bool {
	types := slices.DeleteFunc([]bool{a.S != nil, a.N != nil, a.SS != nil, a.L != nil},
		func(has bool) bool { return !has })
	return len(types) != 1 || a.SS != nil && len(a.SS) == 0 ||
		slices.ContainsFunc(a.L, attribute.invalid)
}

// A call is the body of a request. The only table is "cartwheel", whose key is the string k.
type call struct {
	TableName                             string
	Key, Item, ExpressionAttributeValues  map[string]attribute
	UpdateExpression, ConditionExpression string
	ConsistentRead                        bool
}

// An exception is the type of an error with status 400.
type exception string

const validation exception = "ValidationException"

func (e exception) Error() string { return string(e) }

// RoundTrip serves a request of DynamoDB's API. The first label of the host name selects the node.
// If the request or its response is lost, RoundTrip blocks until the context ends.
func (s *Store) RoundTrip(r *http.Request) (*http.Response, error) {
	n, err := s.node(r.URL.Host)
	if err != nil {
		return nil, err
	}
	if hooks := httptrace.ContextClientTrace(r.Context()); hooks != nil && hooks.GotConn != nil {
		hooks.GotConn(httptrace.GotConnInfo{})
	}
	if s.o.Send(harness.Clients, n) {
		answer, err := s.alternator(n, r)
		if s.o.Send(n, harness.Clients) {
			return respond(answer, err)
		}
	}
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func respond(answer row, err error) (*http.Response, error) {
	w := httptest.NewRecorder()
	if err != nil {
		status, kind := http.StatusBadRequest, exception("")
		switch {
		case errors.As(err, &kind):
		case errors.Is(err, errRefused):
			kind = "ConditionalCheckFailedException"
		case errors.As(err, new(Code)):
			status, kind = http.StatusInternalServerError, "InternalServerError"
		default:
			return nil, err
		}
		w.WriteHeader(status)
		answer = row{"__type": "com.amazonaws.dynamodb.v20120810#" + kind, "message": err.Error()}
	}
	if err := json.MarshalWrite(w, answer); err != nil {
		return nil, err
	}
	return w.Result(), nil
}

func (s *Store) alternator(by harness.NodeID, r *http.Request) (answer row, err error) {
	action, ok := strings.CutPrefix(r.Header.Get("X-Amz-Target"), "DynamoDB_20120810.")
	if !ok || r.Method != http.MethodPost || r.URL.Path != "/" ||
		r.Header.Get("Content-Type") != "application/x-amz-json-1.0" {
		return nil, exception("UnknownOperationException")
	}
	var c call
	if err := json.UnmarshalRead(r.Body, &c, json.RejectUnknownMembers(true)); err != nil {
		return nil, fmt.Errorf("%w: %w", validation, err)
	}
	key, err := c.key(action)
	if err != nil {
		return nil, err
	}
	switch action {
	case "GetItem":
		replicas := 1
		if c.ConsistentRead {
			replicas = s.quorum()
		}
		var item row
		if item, err = s.access(by, key, replicas, nil, nil); len(item) > 0 {
			answer = row{"Item": item}
		}
	case "PutItem", "DeleteItem":
		_, err = s.access(by, key, s.quorum(), nil, func(r row) {
			clear(r)
			for name, value := range c.Item {
				r[name] = value
			}
		})
	case "UpdateItem":
		err = s.update(by, key, c)
	default:
		err = exception("UnknownOperationException")
	}
	return answer, err
}

var (
	placeholder = regexp.MustCompile(`:\w+`)
	equality    = regexp.MustCompile(`^v = (:\w+)$`)
	updates     = regexp.MustCompile(
		`^(?:SET v = (:\w+)|ADD v (:\w+)|SET v = list_append\(if_not_exists\(v, (:\w+)\), (:\w+)\))$`)
)

// key checks a call, and returns the key of its item.
func (c call) key(action string) (string, error) {
	if c.TableName != "cartwheel" {
		return "", exception("ResourceNotFoundException")
	}
	for _, all := range []map[string]attribute{c.Key, c.Item, c.ExpressionAttributeValues} {
		if slices.ContainsFunc(slices.Collect(maps.Values(all)), attribute.invalid) {
			return "", fmt.Errorf("%w: a value is not of one type", validation)
		}
	}
	used := union(placeholder.FindAllString(c.UpdateExpression, -1),
		placeholder.FindAllString(c.ConditionExpression, -1))
	if !slices.Equal(used, slices.Sorted(maps.Keys(c.ExpressionAttributeValues))) ||
		len(used) > 0 && action != "UpdateItem" {
		return "", fmt.Errorf("%w: values are missing, or not used", validation)
	}
	key, other := c.Key["k"].S, c.Item
	if action == "PutItem" {
		key, other = c.Item["k"].S, c.Key
	}
	if key == nil || *key == "" || other != nil || len(c.Key) > 1 {
		return "", fmt.Errorf("%w: the key is the string k", validation)
	}
	return "alternator/" + *key, nil
}

// update changes the attribute v of an item.
func (s *Store) update(by harness.NodeID, key string, c call) error {
	var value attribute
	var refusal error
	evaluate := func(r row) bool {
		old, _ := r["v"].(attribute)
		value, refusal = c.updated(old)
		return refusal == nil
	}
	change := func(r row) { r["k"], r["v"] = c.Key["k"], value }
	var err error
	if !s.o.Unsafe {
		_, err = s.access(by, key, s.quorum(), evaluate, change)
	} else if _, err = s.access(by, key, s.quorum(), evaluate, nil); err == nil {
		_, err = s.access(by, key, s.quorum(), nil, change)
	}
	if refusal != nil {
		return refusal
	}
	return err
}

// updated applies the call's expressions to the old value, which is zero for a missing item.
func (c call) updated(old attribute) (attribute, error) {
	values := c.ExpressionAttributeValues
	if c.ConditionExpression != "" {
		m := equality.FindStringSubmatch(c.ConditionExpression)
		if m == nil || values[m[1]].S == nil {
			return old, fmt.Errorf("%w: %s", validation, c.ConditionExpression)
		}
		if old.S == nil || *old.S != *values[m[1]].S {
			return old, errRefused
		}
	}
	m := updates.FindStringSubmatch(c.UpdateExpression)
	if m == nil {
		return old, fmt.Errorf("%w: %s", validation, c.UpdateExpression)
	}
	set, added, initial, appended := values[m[1]], values[m[2]], values[m[3]], values[m[4]]
	if old.invalid() {
		old = initial
	}
	switch {
	case !set.invalid():
		return set, nil
	case old.invalid() && (added.N != nil || added.SS != nil):
		return added, nil
	case old.SS != nil && added.SS != nil:
		return attribute{SS: union(old.SS, added.SS)}, nil
	case old.L != nil && appended.L != nil:
		return attribute{L: slices.Concat(old.L, appended.L)}, nil
	case old.N != nil && added.N != nil:
		a, errA := strconv.Atoi(*old.N)
		b, errB := strconv.Atoi(*added.N)
		if errA == nil && errB == nil {
			return attribute{N: new(strconv.Itoa(a + b))}, nil
		}
	}
	return old, fmt.Errorf("%w: an operand has the wrong type", validation)
}
