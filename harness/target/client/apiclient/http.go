package apiclient

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"regexp"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/target/client/login"
	"cartwheel/internal/yamlfile"
)

// A urlTemplate is the path and the query of a request.
type urlTemplate struct {
	path       textTemplate
	parameters []textTemplate // each is NAME=VALUE
}

var httpCallPattern = regexp.MustCompile(`^(?i)(GET|PUT|POST|PATCH|DELETE) +(/[^\s#?]*)(?:\?([^\s#]*))?$`)

func (p *parser) parseHTTPCall(call *yamlfile.Node) (method string, u urlTemplate) {
	match := httpCallPattern.FindStringSubmatch(call.Text)
	if match == nil {
		p.addf(call.Line, "call: want a method and a path without a host, such as GET /kv/$key")
		return "", urlTemplate{path: p.parseTemplate(call.Line, call.Text)}
	}

	u.path = p.parseTemplate(call.Line, match[2])
	for parameter := range strings.FieldsFuncSeq(match[3], func(r rune) bool { return r == '&' }) {
		u.parameters = append(u.parameters, p.parseTemplate(call.Line, parameter))
	}
	return strings.ToUpper(match[1]), u
}

// fill returns the path and the query, without the parameters whose variables are not set.
func (u urlTemplate) fill(v variables) string {
	text, _ := u.path.fillEscaped(v, escapeForURL)
	separator := "?"
	for _, template := range u.parameters {
		if parameter, complete := template.fillEscaped(v, escapeForURL); complete {
			text, separator = text+separator+parameter, "&"
		}
	}
	return text
}

// escapeForURL escapes a text so that it means the same in a path and in a query.
func escapeForURL(text string) string {
	if text == "." || text == ".." {
		return strings.Repeat("%2E", len(text))
	}
	return strings.ReplaceAll(url.QueryEscape(text), "+", "%20")
}

type httpTransport struct {
	functions map[string]*function
	address   string
	client    *http.Client
}

func newHTTPTransport(d *description, address string, l login.Login) *httpTransport {
	base := l.Transport()
	base.DialContext = refuseHTTP2(base.DialContext)
	for name, f := range d.functions {
		// An [http.Transport] repeats such requests if a connection breaks that it has used before.
		seemsIdempotent := f.method == http.MethodGet ||
			f.headers["idempotency-key"] != nil || f.headers["x-idempotency-key"] != nil
		if seemsIdempotent && isWrite(name) {
			base.DisableKeepAlives = true
		}
		if f.headers["authorization"] != nil {
			l.User, l.Password, l.Token = "", "", ""
		}
	}
	withLogin := l.HTTP(base, login.Scheme{ReturnsRefusals: true})
	return &httpTransport{d.functions, address, login.NoRedirectClient(withLogin)}
}

func (t *httpTransport) Close() error {
	t.client.CloseIdleConnections()
	return nil
}

func (t *httpTransport) send(ctx context.Context, name string, v variables) (exchange, error) {
	f := t.functions[name]
	target, headers, body := f.url.fill(v), f.fillHeaders(v), ""
	if f.body != nil {
		value, _ := f.body.fill(v)
		body, headers["content-type"] = encodeHTTPBody(value, headers["content-type"])
	}
	e := exchange{function: f, request: f.method + " " + target + " " + body}

	connected := false
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected = true },
	})
	request, err := http.NewRequestWithContext(ctx, f.method, "http://"+t.address+target, strings.NewReader(body))
	if err != nil {
		return e, harness.NotDone(mismatchf("%w", withoutURL(err)))
	}
	for name, value := range headers {
		request.Header.Set(name, value)
	}
	request.Host = headers["host"]

	response, err := t.client.Do(request)
	if err != nil && !connected {
		return e, harness.NotDone(withoutURL(err))
	} else if err != nil {
		return e, withoutURL(err)
	}

	e.answer, err = readHTTPAnswer(response, !isWrite(name))
	return e, err
}

// withoutURL removes the URL from an error, because it may hold a whole value.
func withoutURL(err error) error {
	if wrapper, ok := errors.AsType[*url.Error](err); ok {
		return wrapper.Err
	}
	return err
}

// encodeHTTPBody encodes a body in the stated content type, if there is one.
func encodeHTTPBody(value any, statedType string) (body, contentType string) {
	fields, isObject := value.(map[string]any)
	text, isText := value.(string)
	switch {
	case isObject && strings.HasPrefix(statedType, "application/x-www-form-urlencoded"):
		form := url.Values{}
		for name, field := range fields {
			form.Set(name, textOf(field))
		}
		return form.Encode(), statedType
	case isText && !strings.Contains(statedType, "json"):
		return text, cmp.Or(statedType, "text/plain; charset=utf-8")
	}
	return string(encodeJSON(value)), cmp.Or(statedType, "application/json")
}
