package dashboard

import "testing"

// Safari throws an AbortError after a timeout.
func TestTimeoutIsReportedDespiteAnAbortError(t *testing.T) {
	t.Parallel()
	tb := serve(t, failingApp(t), "").tab(newBrowser(t), "alice", "/audit")
	tb.eval(`() => { window.fetch = () => Promise.reject(new DOMException("Fetch is aborted", "AbortError")) }`)
	tb.waitFor("oncegate is not responding")
}

// Safari has AbortSignal.any only since version 17.4.
func TestPageUpdatesWithoutAbortSignalAny(t *testing.T) {
	t.Parallel()
	g := serve(t, failingApp(t), "")
	tb := g.tab(newBrowser(t), "alice", "/")
	tb.eval(`() => { delete AbortSignal.any }`)
	g.deliver(faultyOrder(4471, "database down"), "failed")
	tb.waitFor("4471")
}
