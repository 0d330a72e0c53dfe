package engine_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/engine"
	"oncegate/engine/enginetest"
	"oncegate/lock"
	"oncegate/telemetry/outcome"
)

// These bodies have the form that PHP 8 and WordPress 6 print.
const (
	fatalHTML = "<br />\n<b>Fatal error</b>:  Uncaught Error: x in /a.php:3\nStack trace:\n#0 {main}\n  thrown in <b>/a.php</b> on line <b>3</b><br />\n"
	fatalText = "\nFatal error: Uncaught Error: x in /a.php:3\nStack trace:\n#0 {main}\n  thrown in /a.php on line 3\n"
	shutdown  = "\nFatal error: Uncaught Error: x in /a.php:3\nStack trace:\n#0 /a.php(2): send()\n#1 [internal function]: Mailer->__destruct()\n#2 {main}\n  thrown in /a.php on line 3\n"
	parseHTML = "<br />\n<b>Parse error</b>:  Unclosed '(' in <b>/a.php</b> on line <b>1</b><br />\n"
	noDB      = "<h1>No database</h1>\n<p>Check <code>wp-config.php</code> and the server at <code>db</code>.</p>\n"
)

func TestCrashWithStatus200RunsAgainOnAResend(t *testing.T) {
	for name, body := range map[string]string{
		"as HTML":             fatalHTML,
		"as text":             fatalText,
		"a syntax error":      parseHTML,
		"after other output":  strings.Repeat("<p>text</p>", 5000) + fatalHTML,
		"before other output": fatalHTML + "<!-- 12 ms -->",
		"and at shutdown":     fatalText + shutdown,
		"out of memory first": "\nFatal error: Allowed memory size exhausted in /a.php on line 2\n" + shutdown,
		"in an error handler": strings.Replace(shutdown, "Mailer->__destruct()", "report(Object(Exception))", 1),
		"compressed":          gzipped(fatalHTML),
		"with WP_DEBUG":       "<p><code>Connection refused</code></p>\n" + noDB,
	} {
		enginetest.Run(t, name, func(t *testing.T) {
			f := newFixture(t, acmeRoute(jsonID))
			f.App.Reply(200, body)
			if got := f.expect(event, 200, outcome.Failed); !got.report.Crashed {
				t.Error("the report does not show the crash")
			}
			f.wantClaim(lock.StateUnknown, lock.CauseCrashed)

			f.App.Reply(200, "ok")
			f.expect(event, 200, outcome.Fresh)
			f.expect(event, 200, outcome.Replay).wantStored(t, "ok")
		})
	}
}

func TestCrashIsFoundIfTheEventOnlySharesAWord(t *testing.T) {
	for _, text := range []string{"Fatal Attraction", "Parse error in the importer"} {
		t.Run(text, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t, acmeRoute(jsonID))
				f.App.Reply(200, fatalHTML)
				f.expect(`{"id":"evt_1","title":"`+text+`"}`, 200, outcome.Failed)
			})
		})
	}
}

func TestEchoedErrorIsNotACrashHoweverItsSpaceWasEscaped(t *testing.T) {
	for _, space := range []string{" ", "+", "%20", "%2520", "%2B", `\u0020`, `\\u0020`, "&#32;", "&#x20;"} {
		if engine.ShowsCrash([]byte(fatalHTML), []byte("Fatal"+space+"error")) {
			t.Errorf("with the space %q in the request, the response counts as a crash", space)
		}
	}
}

func TestCrashIsRememberedUntilTheEventIsDone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, acmeRoute(jsonID))
		f.App.Reply(200, fatalHTML)
		f.expect(event, 200, outcome.Failed)
		f.App.Reply(404, "")
		f.expect(event, 404, outcome.Failed)
		if !f.OnlyClaim().Flags.Has(lock.FlagCrashed) {
			t.Error("a later failure has erased the crash")
		}
		f.App.Reply(200, "ok")
		f.expect(event, 200, outcome.Fresh)
		if f.OnlyClaim().Flags.Has(lock.FlagCrashed) {
			t.Error("the done event still counts as crashed")
		}
	})
}

func TestCrashIsFoundIfNoBodiesAreStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, acmeRoute(jsonID+"\nmax_stored_response: 0"))
		f.App.Reply(200, fatalHTML)
		f.expect(event, 200, outcome.Failed)
	})
}

func TestProviderRetriesWhileWordPressHasNoDatabase(t *testing.T) {
	for _, policy := range []string{"retry", "hold"} {
		enginetest.Run(t, policy, func(t *testing.T) {
			f := newFixture(t, acmeRoute(jsonID+"\non_unknown: "+policy))
			f.App.Reply(200, "\ufeff"+noDB)
			f.expect(event, 503, outcome.Failed)
			f.App.Reply(200, "ok")
			f.expect(event, 200, outcome.Fresh)
		})
	}
}

// Alone, the handler would have run once, because the provider accepts the 200.
func TestInboxDoesNotRetryAfterACrash(t *testing.T) {
	for settings, want := range map[string]lock.State{
		"on_unknown: retry":        lock.StateUnknown,
		"unknown_statuses: [-500]": lock.StateDead,
	} {
		enginetest.Run(t, settings, func(t *testing.T) {
			f := newFixture(t, acmeRoute(jsonID+"\nmode: inbox\n"+settings))
			f.App.Reply(200, fatalHTML)
			f.Inbox.Start()
			f.expect(event, 200, outcome.Accepted)
			time.Sleep(time.Hour)
			f.wantClaim(want, lock.CauseCrashed)
			f.App.WantCount(1)
		})
	}
}

// The handler may do all of its work before it crashes.
func TestCrashesDoNotSlowTheInbox(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, acmeRoute(jsonID+"\nmode: inbox"))
		f.App.Reply(200, fatalHTML)
		f.Inbox.Start()
		for i := range 20 {
			f.expect(fmt.Sprintf(`{"id":"e%d"}`, i), 200, outcome.Accepted)
		}
		time.Sleep(5 * time.Second)
		f.App.WantCount(20)
	})
}

func TestCrashDoesNotBlockLaterNotifications(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, acmeRoute("run: latest\nlock: {key: {json: /id}}\nmode: inbox"))
		f.App.Reply(200, fatalHTML)
		f.Inbox.Start()
		f.expect(event, 200, outcome.Accepted)
		time.Sleep(time.Minute)
		f.expect(event, 200, outcome.Accepted)
		time.Sleep(time.Minute)
		f.App.WantCount(2)
	})
}

func TestOtherBodiesAreNoCrash(t *testing.T) {
	for name, c := range map[string]struct{ settings, request, response string }{
		"a warning":                     {"", event, "<br />\n<b>Warning</b>:  Undefined variable $a in <b>/a.php</b> on line <b>3</b><br />\nok"},
		"an exception at shutdown":      {"", event, "ok" + shutdown},
		"the app's own words":           {"", event, "checked\nFatal error: none"},
		"a post about WordPress":        {"", event, "<!DOCTYPE html>" + noDB},
		"a printed bug report":          {"", `{"id":"e","text":"Fatal error: ..."}`, fatalText},
		"a printed question":            {"", `{"id":"e","text":"<code>wp-config.php<\/code>"}`, noDB},
		"a body that the route accepts": {`success: ["200 ok*"]`, event, "ok" + fatalHTML},
	} {
		enginetest.Run(t, name, func(t *testing.T) {
			f := newFixture(t, acmeRoute(jsonID+"\n"+c.settings))
			f.App.Reply(200, c.response)
			f.expect(c.request, 200, outcome.Fresh)
			f.expect(c.request, 200, outcome.Replay)
		})
	}
}
