package dashboard

import "testing"

// restore sends the event that follows a return to a page in the back/forward cache.
const restore = `() => dispatchEvent(new PageTransitionEvent("pageshow", {persisted: true}))`

func TestRestoredPageIsLoadedAgain(t *testing.T) {
	t.Parallel()
	g := serve(t, failingApp(t), "")
	g.deliver(faultyOrder(4471, "database down"), "failed")
	tb := g.tab(newBrowser(t), "alice", "/waiting")
	tb.shows("4471")
	tb.eval(`() => fetch("/logout", {method: "POST", body: new URLSearchParams(new FormData(document.forms[0]))}).then(() => {})`)
	tb.navigate(func() { tb.eval(restore) })
	tb.shows("Log in")
	tb.omits("4471")
}

func TestBackSelectsNoOtherEvent(t *testing.T) {
	t.Parallel()
	g := serve(t, failingApp(t), "")
	g.deliver(order(4471), "failed")
	g.deliver(order(4472), "failed")
	tb := g.tab(newBrowser(t), "alice", "/waiting")
	tb.tap("Select evt_3Q8xLk4471")
	tb.follow("Resolve 1 selected", "mark as done")
	tb.confirm("the order was shipped")
	for range 3 {
		tb.back()
	}
	tb.shows("evt_3Q8xLk4472")
	if got := tb.count("[name=event]:checked"); got != 0 {
		t.Errorf("got %d selected events, want none", got)
	}
}
