package apiclient

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/verdict"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/secret"
	"cartwheel/internal/testmark"
)

const (
	proto3     = `syntax = "proto3"; `
	foundReply = `message GetReply { string value = 1; bool found = 2; } `
	oneofs     = proto3 + `message Nothing {} message NotLeader { uint64 id = 1; }
message GetReply { oneof r { string value = 1; bool missing = 2; NotLeader not_leader = 3; } }
message PutReply { oneof r { Nothing stored = 1; Nothing not_stored = 2; } }`

	meansFailure = "the request has failed"
)

// grpcStore returns a store whose GetReply has the fields value and found.
func grpcStore(proto, put, created, refused string) fakeStore {
	return fakeStore{
		proto: proto, get: "not-found: {found: false}", put: put,
		found: `OK value: "$value" found: true`, missing: "OK", created: created, refusedWrite: refused,
	}
}

func oneofStore(put, refusedWrite, refusedRead string) fakeStore {
	return fakeStore{
		proto: oneofs, get: "not-found: {missing: true}", put: put, found: `OK value: "$value"`,
		missing: "OK missing: true", created: "OK stored {}", refusedWrite: refusedWrite, refusedRead: refusedRead,
	}
}

func TestUndescribedRefusalIsAskedAboutOnce(t *testing.T) {
	testmark.Slow(t)
	for line, s := range map[string]fakeStore{
		`{$status: 202, ok: true}`:               {created: `201 {"ok":true}`, refusedWrite: `202 {"ok":true}`},
		`{$status: 200, error: "no quorum"}`:     {created: `200 {"ok":true}`, refusedWrite: `200 {"ok":true,"error":"no quorum"}`},
		`{$status: 200, $body: "*maintenance*"}`: {created: "200 OK", refusedWrite: "200 <h1>Down for maintenance</h1>"},
		`{$status: 404, $body: "*nginx*"}`: {
			missing: "404 <h1>Not Found</h1><p>No such URL.</p>", refusedRead: "404 <h1>Not Found</h1><hr>nginx/1.25.3",
		},
		`{$status: 200, status: timeout}`: {
			found: `200 {"value":"$value","status":"ok"}`, refusedRead: `200 {"value":"old","status":"timeout"}`,
		},
		`[500, 202]`:                          {put: "failed: 500", refusedWrite: "202", spills: true},
		`{$status: 200, status: error}`:       {created: `200 {"status":"ok"}`, refusedWrite: `200 {"status":"error"}`},
		`{$status: 200, code: 503}`:           {created: `200 {"code":200}`, refusedWrite: `200 {"code":503}`},
		`{$status: 200, success: null}`:       {created: `200 {"success":true,"n":1}`, refusedWrite: `200 {"n":1}`},
		`{$status: 200, message: "* is off"}`: {created: `200 {"success":true}`, refusedWrite: `200 {"message":"n2 is off"}`},
		`{$status: 200, $body: "not stored"}`: {created: "200 stored", refusedWrite: "200 not stored"},
		`{$status: 200, $body: "*\"done\"*"}`: {created: `200 {"n":1}`, refusedWrite: `200 {"n":1,"done":false}`},
		`{$status: 200, results.0.error: locked}`: {
			created: `200 {"results":[{"rows":1}]}`, refusedWrite: `200 {"results":[{"error":"locked"}]}`,
		},
		`{$status: 404, $body: "* page not found"}`: {
			get: "not-found: {error: no key}", missing: `404 {"error":"no key"}`, refusedRead: "404 404 page not found",
		},
		`{$status: 200, code: 500}`: {
			get: "value: data.v\nnot-found: {code: 404}", found: `200 {"code":0,"data":{"v":"$value"}}`,
			missing: `200 {"code":404,"data":null}`, refusedRead: `200 {"code":500,"data":null}`,
		},
		`{$status: 200, $body: "ERR no quorum"}`: {get: "value: $body", found: "200 $value", refusedRead: "200 ERR no quorum"},
		`{$status: 200, retry: true}`:            {refusedRead: `200 {"value":"","retry":true}`},

		`{$status: OK, not_leader.id: "*"}`: oneofStore("", "", "OK not_leader {id: 1}"),
		`{$status: OK, not_stored: "*"}`:    oneofStore("", "OK not_stored {}", ""),
		`{$status: OK, wrong_leader: true}`: grpcStore(proto3+foundReply+
			`message PutReply { bool wrong_leader = 1; }`, "", "OK", "OK wrong_leader: true"),
		`{$status: OK, state: MOVED}`: grpcStore(proto3+foundReply+
			`enum S { OK = 0; MOVED = 1; } message PutReply { S state = 1; }`, "", "OK", "OK state: MOVED"),
		`{$status: OK, header.error: down}`: grpcStore(proto3+foundReply+
			`message H { string error = 1; } message PutReply { H header = 1; }`, "", "OK", `OK header {error: "down"}`),
	} {
		t.Run(line, func(t *testing.T) {
			res := s.expect(t, harness.Unknown, "failed: "+line)
			s.followAdvice(t, res, meansFailure).expect(t, harness.Valid)
			s.followAdvice(t, res, "If it means").expect(t, harness.Invalid)
		})
	}
}

func TestErrorBesideASignOfSuccessIsAskedAbout(t *testing.T) {
	testmark.Slow(t)
	const stored = proto3 + foundReply +
		`enum S { STORED = 0; BUSY = 1; } message PutReply { S status = 1; string error = 2; }`

	for name, s := range map[string]fakeStore{
		"a stated sign": {
			put: "failed: {status: {not: stored}}", created: `200 {"status":"stored","whole":true,"error":""}`,
			refusedWrite: `200 {"status":"stored","whole":false,"error":"one replica is unreachable"}`,
		},
		"a usual word": {
			created:      `200 {"result":"done","version":$count}`,
			refusedWrite: `200 {"result":"done","err":"one replica is unreachable"}`,
		},
		"a usual flag": {
			created: `200 {"kept":true}`, refusedWrite: `200 {"kept":true,"error":"one replica is unreachable"}`,
		},
		"a usual code": {
			created: `200 {"code":0}`, refusedWrite: `200 {"code":0,"error":"one replica is unreachable"}`,
		},
		"a usual status": {
			created: `201`, refusedWrite: `201 {"error":"one replica is unreachable"}`,
		},
		"a version": {
			created: `200 {"rev":$count}`, refusedWrite: `200 {"rev":$count,"error":"one replica is unreachable"}`,
		},
		"gRPC": grpcStore(stored, "failed: {status: {not: STORED}}",
			"OK", `OK error: "one replica is unreachable"`),
	} {
		t.Run(name, func(t *testing.T) {
			res := s.expect(t, harness.Unknown, "one replica is unreachable")
			s.followAdvice(t, res, meansFailure).expect(t, harness.Valid)
			s.followAdvice(t, res, "acknowledged").expect(t, harness.Invalid)

			s.takesRefusedWrites = true
			s.expect(t, harness.Valid)
		})
	}
}

func TestErrorWithoutASignOfSuccessIsAFailure(t *testing.T) {
	for created, refused := range map[string]string{
		`200 {"key":"$key","status":"stored"}`: `200 {"key":"$key","error":"no quorum"}`,
		`200 {"code":0,"error":""}`:            `200 {"code":7,"error":"no quorum"}`,
		`200 {"retry":false,"error":""}`:       `200 {"retry":false,"error":"no quorum"}`,
		`200 {"rev":$count}`:                   `200 {"rev":0,"error":"no quorum"}`,
		`200 {"success":true,"state":"up"}`:    `200 {"success":false,"state":"up"}`,
	} {
		t.Run(refused, func(t *testing.T) {
			fakeStore{created: created, refusedWrite: refused}.expect(t, harness.Valid)
		})
	}
}

func TestQuotedUnusualValuesAreNoNewFormOfAnswer(t *testing.T) {
	for _, replaced := range []string{
		`200 {"previous":"$previous"}`, "200 replaced $previous just now", "200 stored $value just now",
	} {
		s := fakeStore{
			created: "201 {}", replaced: replaced, losesWrites: true,
			test: engine.Test{Workload: "register", UnusualKeys: true},
		}
		res := s.expect(t, harness.Invalid)

		for _, f := range res.Findings {
			if f.Presumed != nil {
				t.Errorf("%s: %s has doubted an answer: %q %q", replaced, f.Checker, f.Summary, f.Warnings)
			}
		}
	}
}

func TestDescribedRefusalIsValid(t *testing.T) {
	testmark.Slow(t)
	const (
		success = foundReply + `message PutReply { bool success = 1; }`
		proto2  = `syntax = "proto2"; message GetReply { optional string value = 1; optional bool found = 2; } `
		enum    = `enum S { FINE = 0; BUSY = 1; } `
	)

	for name, s := range map[string]fakeStore{
		"failed adds to the defaults":    {put: "failed: 202", refusedWrite: `200 {"error":"no quorum"}`},
		"an error that is OK":            {created: `200 {"err":"OK"}`, refusedWrite: `200 {"err":"ErrWrongLeader"}`},
		"a stated field":                 {put: "failed: {err: {not: done}}", created: `200 {"err":"done"}`},
		"403 for a missing key":          {get: "not-found: 403", missing: "403 access denied"},
		"403 for a write that was taken": {refusedWrite: "403 one replica is read-only", takesRefusedWrites: true},
		"redirects during a fault":       {refusedWrite: "307", refusedRead: "307"},
		"any item":                       {put: `failed: {r.*.e: "*"}`, created: `200 {"r":[{"e":""}]}`, refusedWrite: `200 {"r":[{},{"e":"x"}]}`},
		"False": {
			get: "not-found: {found: False}", found: `200 {"found":true,"value":"$value"}`,
			missing: `200 {"found":false}`, refusedRead: `503 {"found":false}`,
		},

		"a message without fields": oneofStore(`failed: {not_stored: "*"}`, "OK not_stored {}", ""),
		"an unset message":         oneofStore(`failed: {stored: null}`, "OK not_stored {}", ""),
		"no":                       grpcStore(proto3+success, "failed: {success: no}", "OK success: true", "OK"),
		"an unset flag":            grpcStore(`edition = "2023"; `+success, "", "OK success: true", "OK"),
		"an enum's zero":           grpcStore(proto3+foundReply+enum+`message PutReply { S error = 1; }`, "", "OK", "OK error: BUSY"),
		"a declared default": grpcStore(proto2+enum+`message PutReply { optional S status = 1 [default = FINE]; }`,
			"failed: {status: {not: FINE}}", "OK", "OK status: BUSY"),
		"a default inside an unset message": grpcStore(proto3+foundReply+enum+`message H { S s = 1; } message PutReply { H h = 1; }`,
			"failed: {h.s: {not: FINE}}", "OK", "OK h {s: BUSY}"),
		"an unset error": grpcStore(proto3+foundReply+`enum E { BUSY = 0; } message PutReply { optional E error = 1; }`,
			"failed: {error: BUSY}", "OK", "OK error: BUSY"),
		"an Any": grpcStore(proto3+`import "google/protobuf/any.proto"; `+foundReply+
			`message PutReply { repeated google.protobuf.Any details = 1; }`,
			"", `OK details {type_url: "x/Unknown" value: "\010\001"} details {type_url: "x/GetReply" value: "\020\001"}`, ""),
	} {
		t.Run(name, func(t *testing.T) { s.expect(t, harness.Valid) })
	}
}

// onWrites returns an override for the writes that pass a filter.
func onWrites(answer string, applies func(fakeRequest) bool) func(fakeRequest) string {
	return func(r fakeRequest) string {
		if r.F != harness.Get && applies(r) {
			return answer
		}
		return ""
	}
}

func TestLossAmongUsualAnswersIsInvalid(t *testing.T) {
	isLate := func(r fakeRequest) bool { return r.sinceLoad > 4*time.Second }
	for name, s := range map[string]fakeStore{
		"201, then 204":    {created: "201", replaced: "204", losesWrites: true},
		"always 202":       {created: "202", losesWrites: true},
		"echoes":           {created: `200 {"$key":"$value","prev":"$previous","at":"$node","id":"$id"}`, losesWrites: true},
		"fewer acks":       {created: `200 {"acks":3,"on":["a","b"]}`, refusedWrite: `200 {"acks":1,"on":["b"]}`},
		"a longer clock":   {created: `200 {"clock":{"a":1}}`, refusedWrite: `200 {"clock":{"a":1,"b":2}}`},
		"beside a refusal": {losesWrites: true, override: onWrites("202", isLate)},
		"nothing is kept":  {override: onWrites("204", func(fakeRequest) bool { return true })},
	} {
		for _, s.test.Workload = range []string{"unique", "register"} {
			t.Run(name+"/"+s.test.Workload, func(t *testing.T) { s.expect(t, harness.Invalid) })
		}
	}
}

func TestLineForOneAnswerLeavesAnotherWithItsStatusDoubtful(t *testing.T) {
	s := fakeStore{put: "ok: {$status: 202, ok: true}", refusedWrite: "202 <p>queued; the backend is down</p>"}
	res := s.expect(t, harness.Unknown, `failed: {$status: 202, $body: "*backend*"}`)
	s.followAdvice(t, res, meansFailure).expect(t, harness.Valid)
}

func TestRefusalsOfAHealthyStoreAreNotUsual(t *testing.T) {
	for name, refuses := range map[string]func(fakeRequest) bool{
		"followers":    func(r fakeRequest) bool { return r.Node != "n1" },
		"now and then": func(r fakeRequest) bool { return r.count%7 == 0 },
		"at the start": func(r fakeRequest) bool { return r.count < 200 || r.sinceLoad > 4*time.Second },
	} {
		s := fakeStore{created: `200 {"moved":false}`, override: onWrites(`200 {"moved":true}`, refuses)}
		t.Run(name, func(t *testing.T) { s.expect(t, harness.Unknown, "moved: true") })
	}
}

// forSomeKeys returns an override for the reads of a tenth of the written keys, after some time.
func forSomeKeys(answer string) func(fakeRequest) string {
	return func(r fakeRequest) string {
		if r.F == harness.Get && r.stored != "" && r.sinceLoad > 3*time.Second && strings.HasSuffix(r.Key, "7") {
			return answer
		}
		return ""
	}
}

func TestOverlookedSiblingsAreNoLoss(t *testing.T) {
	s := fakeStore{
		get: `not-found: {value: ""}`, missing: "200 {}", override: forSomeKeys(`200 {"all":[{"value":"$value"}]}`),
	}
	res := s.expect(t, harness.Unknown, "siblings: [all, .]")
	s.followAdvice(t, res, "siblings").expect(t, harness.Valid)
}

func TestErrorForAMissingKeyMayBeAnOutage(t *testing.T) {
	const answer = "500 insufficient responses"
	s := fakeStore{get: "not-found: 500", missing: answer, refusedRead: answer}

	res := s.expect(t, harness.Unknown, answer)
	s.followAdvice(t, res, "never").expect(t, harness.Invalid)

	s = s.followAdvice(t, res, "either")
	s.expect(t, harness.Valid)

	s.losesWrites = true
	s.expect(t, harness.Unknown, "To tell a lost write from an outage")
}

func TestUnreadableAnswerEndsTheLoad(t *testing.T) {
	for _, answer := range []string{`200 {"v":"$value"}`, `300 ["$value"]`, "200 <html>"} {
		s := fakeStore{override: forSomeKeys(answer), test: engine.Test{Time: time.Minute}}
		res := s.expect(t, harness.Unknown, "the client cannot read", answer[:6])
		if end := res.Phases[0].End; end > 10*time.Second || verdict.Presume(res).Verdict != harness.Unknown {
			t.Errorf("%s: the load ended after %v, want an early end without a presumed failure", answer, end)
		}
	}
}

func TestKeysThatKeepFailingNeedAnUnderstoodError(t *testing.T) {
	fakeStore{override: forSomeKeys("500 bad block")}.expect(t, harness.Invalid, "can no longer be read")

	for _, answer := range []string{"307", "400 bad key"} {
		s := fakeStore{override: forSomeKeys(answer)}
		s.followAdvice(t, s.expect(t, harness.Unknown, answer), meansFailure).expect(t, harness.Invalid)
	}
}

func TestSearchesCountAPresumedViolation(t *testing.T) {
	s := fakeStore{refusedWrite: "202", test: engine.Test{Model: harness.EventuallyOne}}
	res := s.expect(t, harness.Unknown)

	all := failure.InstancesInRun(res, nil)
	if len(all) == 0 || all[0].Kind != "lost-write" || all[0].Size < 5 || all[0].Question == nil {
		t.Errorf("got %+v, want several lost writes with a question", all)
	}
	if doubts := doubt.Of(verdict.Presume(res)); len(doubts) > 0 {
		t.Errorf("got %v, which would fail a hunt that accepts the failure", doubts)
	}
}

func TestPageOfAQuestionStatesTheViolation(t *testing.T) {
	res := fakeStore{refusedWrite: "202", dir: t.TempDir()}.expect(t, harness.Unknown)
	page, err := os.ReadFile(filepath.Join(res.Dir, "index.html"))
	if want := "as cartwheel has read the answers: "; err != nil || !strings.Contains(string(page), want) {
		t.Errorf("got the error %v, want a page with %q and the violation", err, want)
	}
}

func TestRunKeepsAnswersWithoutSecrets(t *testing.T) {
	const body = `<b>hello swordfish {"session_token": "issued7"}`
	for answer, want := range map[string]harness.Verdict{"200": harness.Invalid, "202": harness.Unknown} {
		s := fakeStore{
			created: "200 " + body, refusedWrite: answer + " " + body,
			secrets: secret.Set{"token": "swordfish"}, dir: t.TempDir(),
		}

		dir := s.expect(t, want).Dir
		for _, name := range []string{"history.jsonl", "verdict.json", "index.html"} {
			data, err := os.ReadFile(filepath.Join(dir, name))
			isQuoted := name == "history.jsonl" || want == harness.Unknown // a usual answer is no evidence
			if text := string(data); err != nil || isQuoted && !strings.Contains(text, "hello ***") ||
				strings.Contains(text, "swordfish") || strings.Contains(text, "issued7") ||
				name == "index.html" && strings.Contains(text, "<b>hello") {
				t.Errorf("%s of an %s run (%v): want the answer as text, with its secret masked", name, want, err)
			}
		}
	}
}

// drawStore returns a correct store whose answers have random fields, and whose refusals differ from
// its other answers in one random way.
func drawStore(r *rand.Rand) (s fakeStore) {
	pick := func(choices ...string) string { return choices[r.IntN(len(choices))] }

	var noise string
	for _, field := range []string{
		`"key":"$key"`, `"rev":$count`, `"trace":"$id"`, `"by":"$node"`, `"seen":{"n$count":1}`, `"text":"for $key"`,
	} {
		noise += pick("", field+",")
	}

	// drawPair returns an answer, and its counterpart for a refusal.
	drawPair := func(status, rest string) (usual, refusal string) {
		name, wrapper := pick("state", "done", "note", "code", "x"), pick("%s", `"meta":{%s}`, `"all":[{%s}]`)
		values := strings.Split(pick(`true|false`, `false|true`, `0|7`, `1|0`, `1|-1`, `"ok"|"busy"`, `""|"n2 is down"`,
			`null|{"why":"x"}`, `[]|["x"]`, `true|`, `|true`, `"is stored"|"is not stored"`), "|")

		format := func(status, value string) string {
			if value != "" {
				value = fmt.Sprintf("%q:%s", name, value)
			}
			if value = fmt.Sprintf(wrapper, value); value != "" {
				value += ","
			}
			return status + " {" + noise + value + rest + "}"
		}

		if r.IntN(6) == 0 {
			return format(status, values[0]), format("202", values[0])
		}
		return format(status, values[0]), format(status, values[1])
	}

	s.created, s.refusedWrite = drawPair(pick("200", "201"), pick(`"prev":"$previous"`, `"n":1`))
	s.missing, s.refusedRead = drawPair(pick("200", "404"), `"value":null`)
	s.found = "200" + strings.Replace(s.missing[3:], `"value":null`, `"value":"$value"`, 1)
	s.test.Workload = pick("unique", "register")
	return s
}

func TestRandomFormsOfAnswersGiveNoWrongVerdict(t *testing.T) {
	testmark.Slow(t)
	seeds := 60
	if testing.Short() {
		seeds = 3
	}

	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s := drawStore(rand.New(rand.NewPCG(seed, 0)))
			t.Logf("%+v", s)

			faulty := s
			faulty.losesWrites, faulty.test.Workload = true, "unique"
			faulty.expect(t, harness.Invalid)

			// One line describes the refused writes, and one the refused reads.
			for lines := 0; ; lines++ {
				res := s.run(t)
				if res.Verdict == harness.Valid {
					break
				}
				if res.Verdict == harness.Invalid || lines == 2 {
					t.Fatalf("got %s with get %q and put %q: %q", res.Verdict, s.get, s.put, res.Reasons)
				}
				s = s.followAdvice(t, res, meansFailure)
			}

			faulty.get, faulty.put = s.get, s.put
			faulty.expect(t, harness.Invalid)
		})
	}
}

func TestStoreWithClocksMayDeleteWithoutAContext(t *testing.T) {
	s := fakeStore{
		get: "context: value", put: "headers: {X-Context: $context}",
		test: engine.Test{Workload: "delete", Model: harness.SiblingsKept, Time: 20 * time.Second},
	}
	s.expect(t, harness.Valid)

	s.override = onWrites("200", func(r fakeRequest) bool { return r.F == harness.Delete })
	s.expect(t, harness.Invalid)
}

func TestFinalReadsKeepWithinARateLimit(t *testing.T) {
	requests := map[string]int{} // by node and second
	s := fakeStore{test: engine.Test{Time: 15 * time.Second}, override: func(r fakeRequest) string {
		window := fmt.Sprint(r.Node, time.Now().Unix())
		if requests[window]++; requests[window] > 30 {
			return "429 too many requests"
		}
		return ""
	}}
	s.expect(t, harness.Valid)
}
