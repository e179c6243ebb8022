package apiclient

import (
	"strings"
	"testing"

	"cartwheel/harness"
)

func TestDoubtAboutAnAnswer(t *testing.T) {
	const get, put, undescribed = harness.Get, harness.Put, harness.AnswerUndescribed
	long := "200 " + strings.Repeat("a long text ", 20)

	for _, c := range []struct {
		function, fields, usual, answer string
		want                            harness.AnswerDoubt
	}{
		{put, "", "201|204", "204", ""},
		{put, "", "201", "202", undescribed},
		{put, "ok: 202", "201", "202", ""},
		{put, "", "201", "503", ""},
		{put, "", "201", "307", undescribed},
		{put, "failed: 307", "201", "307", ""},
		{put, "", `200 {"acks":3}`, `200 {"acks":1}`, ""},
		{put, "", `200 {"acks":3}`, `200 {"acks":0}`, undescribed},
		{put, "", `200 {"code":1}`, `200 {"code":2}`, undescribed},
		{put, "", `200 {"took":0}`, `200 {"took":9}`, ""},
		{put, "", `200 {"prev":"djE="}`, `200 {"prev":"djEx"}`, ""},
		{put, "", `200 {"a":true}|200 {"b":true}`, `200 {"a":true,"b":true}`, ""},
		{put, "", `200 {"a":true,"b":false}|200 {"a":false,"b":true}`, `200 {"a":false,"b":false}`, undescribed},
		{put, "", long + "stored", long + "lost", undescribed},
		{put, "", "", `200 {"ok":true}`, ""},
		{put, "", "", `200 {"stored":false}`, undescribed},

		{get, "", "404 no key", `200 {"value":"a","degraded":true}`, ""},
		{get, "", `200 {"value":"a"}`, `206 {"value":"a"}`, undescribed},
		{get, "", `200 {"value":"a"}`, `200 {"value":"a","error_code":"R_NOT_MET"}`, undescribed},
		{get, "", `200 {"value":"a","state":"leader"}`, `200 {"value":"b","state":"leader"}`, ""},
		{get, "", "404 no key", "404 no page", undescribed},
		{get, "not-found: 404", "404 no key", "404 no page", ""},
		{get, `not-found: {$status: 200, value: ""}`, "200 {}", `200 {"all":["a"]}`, undescribed},
		{get, "ok: 200", "404", `200 {"value":null}`, undescribed},
		{get, "not-found: 500", "500 too few replies", "500 too few replies", undescribed},
		{get, "not-found: 500", "", "500 key not found", ""},
		{get, "ambiguous: 500", "", "500 too few replies", harness.AnswerAmbiguous},
		{get, "", "404", "200 {}", harness.AnswerUnreadable},
	} {
		description := map[string]fakeStore{get: {get: c.fields}, put: {put: c.fields}}[c.function]
		s := description.start(t)
		exchangeFor := func(answer string) *exchange {
			s.override = func(fakeRequest) string { return answer }
			e, err := s.openClient("n1").perform(t.Context(), harness.Op{F: c.function, Key: "k1"})
			if err != nil {
				t.Fatal(err)
			}
			return e
		}

		for usual := range strings.FieldsFuncSeq(c.usual, func(r rune) bool { return r == '|' }) {
			s.addUsualAnswers([]observation{{exchangeFor(usual)}})
		}
		if got := s.describeAnswer(exchangeFor(c.answer)).Doubt; got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestConditionThatCannotHoldIsAWarning(t *testing.T) {
	const proto = proto3 + foundReply + `message PutReply { bool done = 1; int64 code = 2; GetReply old = 3; }`
	for condition, want := range map[string]string{
		"{done: nope}":                   "write true or false",
		"{code: BUSY}":                   "write a number",
		"{old: gone}":                    `write "*" if it is set`,
		"{$status: ABORTED, code: 7}":    "an error of gRPC has no fields",
		`{done: No, code: 5*, old: "*"}`: "",
	} {
		var got string
		s := fakeStore{proto: proto, put: "failed: " + condition}
		for _, warning := range s.start(t).Warnings() {
			got += warning.Error()
		}
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", condition, got, want)
		}
	}
}
