package proxy_test

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"oncegate/lock"
	"oncegate/lock/decision"
)

// TestTokensAreNotKept: of what a route is verified by, nothing is left where a
// request is kept when its claim is done, and an operator can send it again.
func TestTokensAreNotKept(t *testing.T) {
	t.Parallel()
	const token = "canary/token+of=the route"
	escaped := url.QueryEscape(token)
	const json = `{"id":"evt_1","other":"seen"}`
	inJSON := `{"id":"evt_1","auth":{"token":"` + strings.ReplaceAll(token, "/", `\/`) + `"},"token":"seen","other":"seen"}`
	multipart := "--b\r\nContent-Disposition: form-data; name=\"id\"\r\n\r\nevt_1\r\n--b\r\nContent-Disposition: form-data; name=\"token\"\r\n\r\n" + token + "\r\n--b--\r\n"
	const form, parts = "application/x-www-form-urlencoded", "multipart/form-data; boundary=b"
	for _, c := range []struct {
		name, verify, key string
		target, body      string
		kind              string
		rerun             bool
	}{
		{"in the query", "query: token", "json: /id", "?a=seen&token=" + escaped + "&b=seen", json, "", true},
		{"in the query, escaped oddly", "query: token", "json: /id", "?%74oken=%63" + escaped[1:], json, "", true},
		{"in the query and elsewhere", "query: token", "json: /id", "?token=" + escaped, `{"id":"evt_1","url":"https://h/?token=` + escaped + `","other":"seen"}`, "", true},
		{"in a form", "form: token", "form: id", "", "id=evt_1&token=" + escaped + "&other=seen", form, true},
		{"in a multipart form", "form: token", "form: id", "", multipart, parts, false},
		{"in JSON", "json: /auth/token", "json: /id", "", inJSON, "", true},
		{"in JSON, escaped", "json: /auth/token", "json: /id", "", strings.ReplaceAll(inJSON, "canary", `\u0063anary`), "", true},
		{"in a header and elsewhere", "header: X-Token", "json: /id", "?copy=" + escaped, json, "", true},
		{"in an alternative", "any", "json: /id", "?token=" + escaped, json, "", true},
	} {
		t.Run("S15 "+c.name, func(t *testing.T) {
			t.Parallel() // a rerun waits until nobody remembers the answer
			scheme := "{token: true, " + c.verify + "}"
			if c.verify == "any" {
				scheme = "\n      any:\n        - {token: true, header: X-Token}\n        - {token: true, query: token}"
			}
			r := newRig(t, newApp(t), newMem(), "routes:\n  acme:\n    path: /hooks/acme\n    secrets: \""+token+"\"\n    verify: "+scheme+"\n    key: {"+c.key+"}\n    record: full\n    app_limit: 0s\n")
			header := []string{"X-Original-Url-Of-Nginx", "/hooks/acme?token=" + escaped, "X-Other", "seen"}
			if c.kind != "" {
				header = append(header, "Content-Type", c.kind)
			}
			if c.verify == "header: X-Token" {
				header = append(header, "X-Token", token)
			}
			r.expect(r.post("/hooks/acme"+c.target, c.body, header...), 200, "fresh")
			request, err := lock.Unseal(r.claim("acme").Request)
			if err != nil {
				t.Fatal(err)
			}
			text := string(request)
			if strings.Contains(text, "anary") || strings.Contains(text, escaped[7:]) {
				t.Errorf("kept when done: %s", text)
			}
			if !strings.Contains(text, "seen") || !strings.Contains(text, "evt_1") && c.kind == "" {
				t.Errorf("too much is gone: %s", text)
			}
			if _, err := r.engine.CanRerun(r.claim("acme").Key, request); (err == nil) != c.rerun {
				t.Errorf("can be sent again: %v", err)
			}
			if c.rerun {
				r.wantRerun(t, r.claim("acme").Key)
			}
		})
	}
	t.Run("S15 in an answer that repeats it", func(t *testing.T) { testInAnswerThatRepeatsIt(t, json) })
}

// wantRerun has an operator run a done event again, and wants it to reach the app.
func (r *rig) wantRerun(t *testing.T, key lock.Key) {
	t.Helper()
	word := decision.Decision{Verb: decision.Rerun, Key: key, Who: "alice", Why: "lost", Retention: time.Hour, Version: r.claim("acme").Version}
	reported := decision.Decide(t.Context(), r.store, []decision.Decision{word})
	if reported[0].Err != nil {
		t.Fatal(reported[0].Err)
	}
	if out, err := r.engine.Rerun(t.Context(), "acme", unsealed(t, reported[0].Record.Request)); err != nil || out.Status != 200 {
		t.Errorf("%+v, %v", out, err)
	}
	r.hits(2)
}

func testInAnswerThatRepeatsIt(t *testing.T, json string) {
	r := newRig(t, newApp(t), newMem(), "routes:\n  acme:\n    path: /hooks/acme\n    secrets: canary-of-the-route\n    verify: {token: true, query: token}\n    key: {json: /id}\n    record: full\n    app_limit: 0s\n")
	r.app.say(500, "no: token=canary-of-the-route")
	r.send(r.post("/hooks/acme?token=canary-of-the-route", json))
	for _, e := range r.kept.find(t, 1) {
		if e.Answer == nil || string(e.Answer.Body) != "no: token=[redacted]" {
			t.Errorf("evidence holds %+v", e.Answer)
		}
	}
}
