package columntest

import (
	"encoding/json/v2"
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

	"cartwheel/harness"
)

// An attribute is a value of DynamoDB.
type attribute struct {
	S  *string     `json:",omitzero"`
	N  *string     `json:",omitzero"`
	SS []string    `json:",omitzero"`
	L  []attribute `json:",omitzero"`
}

// isInvalid reports whether the value has several types or none, or is an empty set.
func (a attribute) isInvalid() bool {
	types := slices.DeleteFunc([]bool{a.S != nil, a.N != nil, a.SS != nil, a.L != nil},
		func(has bool) bool { return !has })
	return len(types) != 1 || a.SS != nil && len(a.SS) == 0 || slices.ContainsFunc(a.L, attribute.isInvalid)
}

// A dynamoRequest is the body of a request. The only table is "cartwheel", whose key is the string
// k.
type dynamoRequest struct {
	TableName                             string
	Key, Item, ExpressionAttributeValues  map[string]attribute
	UpdateExpression, ConditionExpression string
	ConsistentRead                        bool
}

// A dynamoException is the type of an error with status 400.
type dynamoException string

const validationException dynamoException = "ValidationException"

func (e dynamoException) Error() string { return string(e) }

// RoundTrip serves a request of DynamoDB's API. The first label of the host name selects the node.
// If the request or its response is lost, RoundTrip blocks until the context ends.
func (s *Store) RoundTrip(r *http.Request) (*http.Response, error) {
	n, err := s.nodeAtAddress(r.URL.Host)
	if err != nil {
		return nil, err
	}
	if hooks := httptrace.ContextClientTrace(r.Context()); hooks != nil && hooks.GotConn != nil {
		hooks.GotConn(httptrace.GotConnInfo{})
	}

	if s.o.Send(harness.Clients, n) {
		answer, err := s.serveAlternator(n, r)
		if s.o.Send(n, harness.Clients) {
			return dynamoResponse(answer, err)
		}
	}

	<-r.Context().Done()
	return nil, r.Context().Err()
}

func dynamoResponse(answer row, err error) (*http.Response, error) {
	w := httptest.NewRecorder()
	if err != nil {
		status, kind := http.StatusBadRequest, dynamoException("")
		switch {
		case errors.As(err, &kind):
		case errors.Is(err, errConditionFailed):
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

func (s *Store) serveAlternator(coordinator harness.NodeID, r *http.Request) (answer row, err error) {
	action, ok := strings.CutPrefix(r.Header.Get("X-Amz-Target"), "DynamoDB_20120810.")
	if !ok || r.Method != http.MethodPost || r.URL.Path != "/" ||
		r.Header.Get("Content-Type") != "application/x-amz-json-1.0" {
		return nil, dynamoException("UnknownOperationException")
	}

	var d dynamoRequest
	if err := json.UnmarshalRead(r.Body, &d, json.RejectUnknownMembers(true)); err != nil {
		return nil, fmt.Errorf("%w: %w", validationException, err)
	}

	key, err := d.validatedKey(action)
	if err != nil {
		return nil, err
	}

	switch action {
	case "GetItem":
		replicas := 1
		if d.ConsistentRead {
			replicas = s.quorum()
		}
		var item row
		if item, err = s.readAndUpdateRow(coordinator, key, replicas, nil, nil); len(item) > 0 {
			answer = row{"Item": item}
		}
	case "PutItem", "DeleteItem":
		_, err = s.readAndUpdateRow(coordinator, key, s.quorum(), nil, func(r row) {
			clear(r)
			for name, value := range d.Item {
				r[name] = value
			}
		})
	case "UpdateItem":
		err = s.updateItem(coordinator, key, d)
	default:
		err = dynamoException("UnknownOperationException")
	}
	return answer, err
}

var (
	placeholderPattern = regexp.MustCompile(`:\w+`)
	equalityPattern    = regexp.MustCompile(`^v = (:\w+)$`)
	updatePattern      = regexp.MustCompile(
		`^(?:SET v = (:\w+)|ADD v (:\w+)|SET v = list_append\(if_not_exists\(v, (:\w+)\), (:\w+)\))$`)
)

// validatedKey checks a call, and returns the key of its item.
func (r dynamoRequest) validatedKey(action string) (string, error) {
	if r.TableName != "cartwheel" {
		return "", dynamoException("ResourceNotFoundException")
	}

	for _, all := range []map[string]attribute{r.Key, r.Item, r.ExpressionAttributeValues} {
		if slices.ContainsFunc(slices.Collect(maps.Values(all)), attribute.isInvalid) {
			return "", fmt.Errorf("%w: a value is not of one type", validationException)
		}
	}

	used := union(placeholderPattern.FindAllString(r.UpdateExpression, -1),
		placeholderPattern.FindAllString(r.ConditionExpression, -1))
	if !slices.Equal(used, slices.Sorted(maps.Keys(r.ExpressionAttributeValues))) ||
		len(used) > 0 && action != "UpdateItem" {
		return "", fmt.Errorf("%w: values are missing, or not used", validationException)
	}

	key, other := r.Key["k"].S, r.Item
	if action == "PutItem" {
		key, other = r.Item["k"].S, r.Key
	}
	if key == nil || *key == "" || other != nil || len(r.Key) > 1 {
		return "", fmt.Errorf("%w: the key is the string k", validationException)
	}
	return "alternator/" + *key, nil
}

// updateItem changes the attribute v of an item.
func (s *Store) updateItem(coordinator harness.NodeID, key string, d dynamoRequest) error {
	var value attribute
	var updateErr error
	evaluate := func(r row) bool {
		old, _ := r["v"].(attribute)
		value, updateErr = d.applyExpressions(old)
		return updateErr == nil
	}

	change := func(r row) { r["k"], r["v"] = d.Key["k"], value }
	var err error
	if !s.o.Unsafe {
		_, err = s.readAndUpdateRow(coordinator, key, s.quorum(), evaluate, change)
	} else if _, err = s.readAndUpdateRow(coordinator, key, s.quorum(), evaluate, nil); err == nil {
		_, err = s.readAndUpdateRow(coordinator, key, s.quorum(), nil, change)
	}
	if updateErr != nil {
		return updateErr
	}
	return err
}

// applyExpressions applies the call's expressions to the old value, which is zero for a missing
// item.
func (r dynamoRequest) applyExpressions(old attribute) (attribute, error) {
	values := r.ExpressionAttributeValues
	if r.ConditionExpression != "" {
		m := equalityPattern.FindStringSubmatch(r.ConditionExpression)
		if m == nil || values[m[1]].S == nil {
			return old, fmt.Errorf("%w: %s", validationException, r.ConditionExpression)
		}
		if old.S == nil || *old.S != *values[m[1]].S {
			return old, errConditionFailed
		}
	}

	m := updatePattern.FindStringSubmatch(r.UpdateExpression)
	if m == nil {
		return old, fmt.Errorf("%w: %s", validationException, r.UpdateExpression)
	}

	set, added, initial, appended := values[m[1]], values[m[2]], values[m[3]], values[m[4]]
	if old.isInvalid() {
		old = initial
	}

	switch {
	case !set.isInvalid():
		return set, nil
	case old.isInvalid() && (added.N != nil || added.SS != nil):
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
	return old, fmt.Errorf("%w: an operand has the wrong type", validationException)
}
