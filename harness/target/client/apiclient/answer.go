package apiclient

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

const (
	answerBytesMax = 64 << 20 // no workload has values of this size
	quotedBytesMax = 400      // of a request or an answer in an error
	sampleBytesMax = 4000     // of a request or an answer that a history keeps
	wordBytesMax   = 200      // a longer word is probably a padded value
)

// An answer is a node's response, in any protocol.
type answer struct {
	key, value string // of the request
	status     string // such as 404, NOT_FOUND, or the first word of an error of Redis
	meaning    statusMeaning
	header     http.Header
	body       string // for gRPC: the message as JSON, or the text of the status
	decodeErr  error  // why the body cannot be read

	message    any // the decoded body
	hasMessage bool
	// typed is the message of gRPC. All paths into it are valid, so a missing field is only unset.
	typed protoreflect.Message
}

// A statusMeaning is what the protocol says about a status.
type statusMeaning int

const (
	statusError statusMeaning = iota
	statusSuccess
	statusNotFound
	statusNotUnderstood // the node lacks the method, or cannot read the request
	statusRedirect
	statusLoginRefused
	statusForbidden
)

// hasGeneralStatus reports whether the status is one that some stores give to all their answers.
func (a *answer) hasGeneralStatus() bool { return a.status == "200" || a.status == "OK" }

func (a *answer) String() string { return a.quote(quotedBytesMax) }

func (a *answer) quote(bytesMax int) string {
	var text strings.Builder
	text.WriteString("status " + a.status)
	for _, name := range a.outcomeHeaders() {
		text.WriteString(" (" + name + ": " + a.header.Get(name) + ")")
	}
	body := strings.TrimPrefix(a.body, a.status+" ") // an error of Redis begins with its status
	return shorten(text.String()+" "+body, bytesMax)
}

var outcomeHeaderPattern = regexp.MustCompile(`(?i)error|warning|fail|retry-after|(status|result)$`)

// outcomeHeaders returns the names of the headers that may say how the request has ended.
func (a *answer) outcomeHeaders() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(a.header)), func(name string) bool {
		return !outcomeHeaderPattern.MatchString(name)
	})
}

var lineBreaks = strings.NewReplacer("\r\n", " ", "\n", " ")

// shorten returns a text in one line. It leaves out only whole words, because a part of a secret
// would not be masked.
func shorten(text string, bytesMax int) string {
	var short strings.Builder
	for text != "" {
		end := strings.IndexAny(text, " \n\"")
		if end < 0 {
			end = len(text)
		}

		word := text[:max(end, 1)]
		text = text[len(word):]
		if len(word) > wordBytesMax {
			word = fmt.Sprintf("[%d bytes]", len(word))
		}

		if short.Len()+len(word) > bytesMax {
			short.WriteString(" ...")
			break
		}
		short.WriteString(word)
	}
	return strings.ToValidUTF8(strings.TrimSpace(lineBreaks.Replace(short.String())), "?")
}
