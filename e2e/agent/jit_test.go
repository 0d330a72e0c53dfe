package agent

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"oncegate/e2e/harness"
	"oncegate/transport/agentproto"
)

const jitBuffer = "opcache.jit_buffer_size=100M"

func TestEventsRunCodeThatTheJITCompiledForPages(t *testing.T) {
	t.Parallel()
	app := newSite(t, siteOptions{database: sqlite})
	app.installMarkerTable(t)
	for _, c := range []struct{ jit, library, wantEffect string }{
		{"tracing", "curl", ""}, // the event only has to succeed
		{"tracing", "File", ""},
		{"function", "curl", calledAPI},
		{"function", "File", "changed a file"},
	} {
		t.Run(c.jit+"/"+c.library, func(t *testing.T) {
			s := app.withPHP(t, siteOptions{ini: []string{jitBuffer, "opcache.jit=" + c.jit}})
			s.wantPage(t, "heat "+c.library)
			_, outcome := s.track(t, newEvent("use "+c.library))
			if got := outcome.ExternalEffects(); !strings.Contains(got, c.wantEffect) {
				t.Errorf("the effects are %q, want %q", got, c.wantEffect)
			}
			s.wantPage(t, "use "+c.library)
		})
	}
}

func TestAgentRecognizesTheTracingJIT(t *testing.T) {
	t.Parallel()
	app := newSite(t, siteOptions{database: sqlite})
	app.installMarkerTable(t)
	type settings struct {
		ini           string // settings for php.ini, separated by spaces
		pool          string // a line for the pool
		traces        bool   // whether PHP itself reports the tracing JIT
		othersMayHave bool   // whether another pool may have it, although this one does not
	}
	cases := []settings{
		{ini: "opcache.jit=off", pool: "php_value[opcache.jit] = 1255", traces: true},
		{ini: "opcache.jit=on", pool: "php_admin_value[opcache.jit_buffer_size] = 0", traces: true},
		{ini: "opcache.jit=tracing", pool: "php_admin_value[opcache.jit] = off", othersMayHave: true},
		{ini: "opcache.jit=tracing opcache.jit_buffer_size=0", pool: "php_admin_value[opcache.jit_buffer_size] = 8M"},
	}
	if *whole {
		cases = append(cases,
			settings{ini: "opcache.jit=tracing opcache.jit_buffer_size=0xA00000", traces: true},
			settings{ini: "opcache.jit=tracing opcache.enable=0"},
			settings{ini: "opcache.jit=tracing", pool: "php_admin_flag[opcache.enable] = off"},
		)
		for _, mode := range []string{"TRACING", `"On"`, `"yes"`, `"true"`, "1", "1254", "54", "01254", `"+1254"`} {
			cases = append(cases, settings{ini: "opcache.jit=" + mode, traces: true})
		}
		for _, mode := range []string{"disable", "off", `"off"`, "0", "01", "function", "1205", "1235"} {
			cases = append(cases, settings{ini: "opcache.jit=" + mode})
		}
	}
	for _, c := range cases {
		t.Run(c.ini+" "+c.pool, func(t *testing.T) {
			s := app.withPHP(t, siteOptions{ini: slices.Insert(strings.Fields(c.ini), 0, jitBuffer), pool: []string{c.pool}})
			response, _ := s.track(t, newEvent("describe JIT"))
			var got struct{ Traces, WatchesCurl, WatchesFiles bool }
			if err := json.Unmarshal(response.Body, &got); err != nil {
				t.Fatalf("got %v: %v", response, err)
			}
			if got.Traces != c.traces {
				t.Fatalf("PHP traces = %t, want %t", got.Traces, c.traces)
			}
			if want := !c.traces && !c.othersMayHave; got.WatchesCurl != want || got.WatchesFiles != want {
				t.Errorf("got %+v, want watching = %t", got, want)
			}
		})
	}
}

// track runs the event under "agent: track", and checks that it succeeds.
func (s *site) track(t *testing.T, e harness.Event) (harness.Response, *agentproto.Outcome) {
	t.Helper()
	response, outcome, err := s.sendTicket(t, e, ticketIn(agentproto.Track, e))
	if err != nil || outcome.Result != agentproto.Committed {
		t.Fatalf("got %v, %+v and %v; want a commit", response, outcome, err)
	}
	return response, outcome
}

// wantPage runs the handler without a ticket, and checks that it succeeds.
func (s *site) wantPage(t *testing.T, handler string) {
	t.Helper()
	if response := s.deliver(t, newEvent(handler)); !response.OK() {
		t.Fatalf("as a page, %q got %v", handler, response)
	}
}
