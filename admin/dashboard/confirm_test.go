package dashboard

import (
	"context"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/admin"
	"oncegate/config"
	"oncegate/engine/storedrequest"
	"oncegate/lock"
)

// withHeld runs a test with held events that share a request, and a form that retries the first.
func withHeld(t *testing.T, keys []string, test func(f *fixture, s *admin.Session, form url.Values, sent *int)) {
	synctest.Test(t, func(t *testing.T) {
		f, sent := newFixture(t), new(int)
		var batch []lock.Key
		var refs []string
		for _, key := range keys {
			batch = append(batch, lock.KeyOf("shop", "stripe", key))
			refs = append(refs, f.put(key, heldRecord()))
		}
		f.service.Forwardable = func(lock.Key, []byte) ([]lock.Key, error) { return batch, nil }
		f.service.Resend = func(context.Context, string, []byte, lock.Reopenings) (admin.Run, error) {
			*sent++
			return admin.Run{Result: "fresh"}, nil
		}
		test(f, admin.NewSession(operator, "", time.Hour), url.Values{"event": refs[:1], "action": {"retry"}, "reason": {"r"}}, sent)
	})
}

func heldRecord() lock.Record {
	return lock.Record{State: lock.StateUnknown, Request: lock.Seal([]byte(`{"method":"POST","target":"/"}` + "\n"))}
}

// load copies the steps of the preview into the form, and returns the page.
func (f *fixture) load(form url.Values) string {
	page := f.get(previewURL(url.Values{"event": form["event"], "action": form["action"]}))
	form.Del("step")
	for _, step := range regexp.MustCompile(`name="step" value="(.*?)"`).FindAllStringSubmatch(page, -1) {
		form.Add("step", step[1])
	}
	return page
}

// tick loads the preview, and checks its checkbox with the given name, which must be offered but
// not checked.
func (f *fixture) tick(form url.Values, name string) {
	f.Helper()
	page := f.load(form)
	box := regexp.MustCompile(`<input type="checkbox" name="` + name + `"(.*?)>`).FindStringSubmatch(page)
	if box == nil || strings.Contains(box[1], "checked") {
		f.Fatalf("want an empty checkbox named %s:\n%s", name, page)
	}
	form.Set(name, "on")
}

func TestEventWithoutItsConfirmationStaysSkipped(t *testing.T) {
	for ticked, want := range map[bool]int{false: 1, true: 2} {
		withHeld(t, []string{"evt_1"}, func(f *fixture, s *admin.Session, form url.Values, sent *int) {
			f.service.Forwardable = func(lock.Key, []byte) ([]lock.Key, error) { return nil, nil }
			early := heldRecord()
			early.MayRunFor = time.Minute
			form.Add("event", f.put("evt_2", early))
			f.tick(form, "force")
			if !ticked {
				form.Del("force")
			}
			time.Sleep(2 * time.Minute)
			if f.post(s, "/decide", form); *sent != want {
				f.Errorf("force is checked: %t; sent %d requests, want %d", ticked, *sent, want)
			}
		})
	}
}

func TestPreviewOffersToSignAgain(t *testing.T) {
	withHeld(t, []string{"evt_1"}, func(f *fixture, s *admin.Session, form url.Values, sent *int) {
		f.service.Forwardable = func(_ lock.Key, request []byte) ([]lock.Key, error) {
			if d, err := storedrequest.Parse(request); err != nil || !d.Resign {
				return nil, storedrequest.ErrUnverified
			}
			return nil, nil
		}
		f.shows(f.post(s, "/decide", form), "Nothing was changed", "secrets verifies the stored request")
		f.tick(form, "re_sign")
		f.shows(f.post(s, "/decide", form), "1 of 1 succeeded")
		if *sent != 1 {
			t.Errorf("sent %d requests, want 1", *sent)
		}
	})
}

func TestFormConfirmsOnlyTheSiblingsThatItListed(t *testing.T) {
	withHeld(t, []string{"evt_1", "evt_2", "evt_3"}, func(f *fixture, s *admin.Session, form url.Values, sent *int) {
		f.shows(previewURL(form), "Confirm: retry 3 events", "evt_2", "evt_3")
		f.tick(form, "with_batch")
		f.put("evt_3", heldRecord()) // it has run again
		f.shows(f.post(s, "/decide", form), "1 of 1 skipped", "preview it again")
		f.tick(form, "with_batch")
		f.shows(f.post(s, "/decide", form), "Retry: 3 of 3 succeeded", "evt_3")
		if *sent != 1 {
			t.Errorf("sent %d requests, want 1", *sent)
		}
	})
}

func TestRefusedRetryCannotBeConfirmed(t *testing.T) {
	withHeld(t, []string{"evt_1"}, func(f *fixture, _ *admin.Session, form url.Values, _ *int) {
		f.service.Settings().Routes[0].Handling = config.HandleObserve
		if page := f.get(previewURL(form)); !strings.Contains(page, "the route is not enforced") || strings.Contains(page, `action="/decide"`) {
			t.Errorf("want the reason, and no form:\n%s", page)
		}
		if got := actionButtons(f.get(f.eventPath("evt_1"))); strings.Contains(got, "retry") {
			t.Errorf("the event's page offers %q, want no retry", got)
		}
	})
}

// A key that moves between several actions must not change what the button does.
func TestConfirmationHasOneActionAndNamesIt(t *testing.T) {
	withHeld(t, []string{"evt_1"}, func(f *fixture, _ *admin.Session, form url.Values, _ *int) {
		for action, button := range map[string]string{"retry": "retry 1 event", "mark-done": "mark 1 event as done", "erase": "erase the stored bodies of 1 event"} {
			form.Set("action", action)
			_, confirmation, _ := strings.Cut(f.get(previewURL(form)), `action="/decide"`)
			if actionButtons(confirmation) != action || !strings.Contains(confirmation, fmt.Sprintf(">Confirm: %s<", button)) {
				t.Errorf("want only the action %s, and a button that names it:\n%s", action, confirmation)
			}
		}
	})
}

// The checkbox is on the confirmation's form, so the page's plan was made without it.
func TestInboxEventCanBeRetriedWithoutTheAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, s := newFixture(t), admin.NewSession(operator, "", time.Hour)
		f.scopes[0].Agent = true
		f.scopes[0].OnUnknown = lock.RetryUnknown
		waiting := heldRecord()
		waiting.Flags = lock.FlagAcknowledged
		waiting.Schedule.Due = time.Hour
		form := url.Values{"event": {f.put("evt_1", waiting)}, "action": {"retry"}, "reason": {"r"}}
		f.tick(form, "without_agent")
		f.shows(f.post(s, "/decide", form), "1 of 1 scheduled")
		if !f.claim("evt_1").NoAgent {
			t.Error("the event will still run with the agent")
		}
	})
}

func TestStepOfABatchIsRecognizedWithoutTheAgent(t *testing.T) {
	step := func(widens bool, fate admin.Fate) string {
		batch := []admin.Sibling{{Ref: admin.Ref{Version: lock.NewVersion()}, Fate: fate}, {Fate: admin.FateRepeated}}
		return stepID(&admin.Step{RetryMethod: admin.RetrySchedule, Widens: widens, Batch: batch})
	}
	if step(false, admin.FateRuns) != step(true, admin.FateRuns) {
		t.Error("the ID differs, although the retry sends the same events")
	}
	if step(false, admin.FateBlocks) == step(true, admin.FateHeld) {
		t.Error("the ID is the same, although the retry now also sends a held event")
	}
}

func TestConfirmationComesBeforeTheEventsThatChanged(t *testing.T) {
	f := newFixture(t)
	form := url.Values{"event": {f.put("evt_same", heldRecord())}, "action": {"retry"}}
	for i := range 40 {
		form.Add("event", f.put(fmt.Sprint("evt_changed", i), heldRecord()))
		f.put(fmt.Sprint("evt_changed", i), heldRecord())
	}
	before, after, _ := strings.Cut(f.get(previewURL(form)), "Confirm: retry 1 event")
	if strings.Contains(before, "evt_changed") {
		t.Errorf("a skipped event comes before the button:\n%s", before)
	}
	if examples, _, _ := strings.Cut(after, "<summary>37 more events"); strings.Count(examples, "evt_changed") != 3 || !strings.Contains(examples, "40 events arrived or changed") {
		t.Errorf("want a count and three examples after the button:\n%s", after)
	}
}
