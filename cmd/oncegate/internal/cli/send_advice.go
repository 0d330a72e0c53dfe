package cli

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"oncegate/admin"
	"oncegate/admin/health"
	"oncegate/cmd/oncegate/internal/sender"
	"oncegate/config"
	"oncegate/telemetry/outcome"
)

// A sendAdviser suggests the next step after a test delivery has failed.
type sendAdviser struct {
	config *config.Config
	route  *config.Route
	host   string // the delivery's Host header
}

// advice returns the next step for a group of failed deliveries, or "".
func (a sendAdviser) advice(g responseGroup) string {
	switch {
	case g.status/100 == 3:
		return "the request was redirected, so check that the path is the same as in the app, including any final slash, " +
			"that public_url or --url has the scheme and host that the app expects, and that the path needs no login"
	case g.status == http.StatusNotFound, g.status == 419: // Laravel's status for a missing CSRF token
		return "check that the app has a route for this path and host, and that the route is exempt from CSRF protection"
	}
	switch outcome.Result(g.result) {
	case sender.Refused:
		return "start `oncegate serve`, or check the URL"
	case outcome.Unreached:
		return a.unreached(g.status)
	case outcome.Mismatch:
		return "an earlier delivery had the same event key but a different body (see the on_mismatch setting)"
	case outcome.Unverified:
		return a.rotationOr("check that this command and the running oncegate use the same secret")
	case outcome.Failed, outcome.Observed, outcome.Unclaimed:
		return a.appFailed(g.status)
	}
	return ""
}

// unreached returns the next step for a delivery that did not reach the handler. A failed connection
// has status 502 and a failed agent has 503, unless the provider's preset sets one status for both.
func (a sendAdviser) unreached(status int) string {
	_, oneStatus := a.route.Statuses[string(outcome.Unreached)]
	mayBeAgent := status != http.StatusBadGateway && (!oneStatus || a.route.Agent.On())
	if mayBeAgent {
		return "the app's PHP agent is not working, or the app is down; run `oncegate doctor` to find the cause"
	}
	advice := "oncegate could not connect to the app, so start the app or correct the upstream setting"
	if filepath.IsAbs(a.route.Upstream.Address) {
		advice += ", and check that oncegate's user may write to the socket"
	}
	return advice
}

// appFailed returns the next step for an error that the app returned.
func (a sendAdviser) appFailed(status int) string {
	// If only the app has the new secret, oncegate accepts the test event and the app rejects it.
	// Apps use various statuses for that, including 500.
	advice := a.rotationOr("check the app's log")

	// Django rejects an unknown host with 400, and Rails with 403.
	mayBeHost := status == http.StatusBadRequest || status == http.StatusForbidden
	public := a.config.PublicURL
	isPublicHost := public != nil && a.host == a.route.Origin(public).Host
	if mayBeHost && !isPublicHost {
		return "the app may not allow the host " + a.host + ", so set public_url or --url to the site's address; " + advice
	}
	return advice
}

// rotationOr returns the next step for a user who has changed the route's secret, followed by the
// step for everyone else.
func (a sendAdviser) rotationOr(otherwise string) string {
	if a.route.Verifier == nil {
		return otherwise
	}
	step := "give the new one to both oncegate and the app, and restart them"
	if a.config.FromInit {
		step = health.Site(a.config.Site).InText("run `oncegate init --apply`")
	}
	return "if you have changed the signing secret, " + step + "; otherwise " + otherwise
}

// leftUnfinished reports whether the deliveries to a route with claims have left their event
// waiting for a retry.
func leftUnfinished(responses []sender.Response) (unfinished bool) {
	for _, resp := range responses {
		switch outcome.Result(resp.Result) {
		case outcome.Fresh, outcome.Replay, outcome.Waited, outcome.Accepted:
			return false
		case outcome.Failed, outcome.Unreached, outcome.Unknown, outcome.Settling, outcome.Held:
			unfinished = true
		}
	}
	return unfinished
}

// printMarkDone prints the commands that finish the events with the given keys. oncegate cannot
// finish test events by itself, because anyone can add the header that marks them.
func (p *program) printMarkDone(flags *sendFlags, route *config.Route, keys []string) {
	if len(keys) == 0 {
		return
	}
	options := "--reason test"
	if flags.provider == "" { // otherwise the scope and the configuration are not known
		options += " --scope " + admin.ShellWord(route.Scope)
		if flags.path != "" {
			options += " --config " + admin.ShellWord(flags.path)
		}
		options = p.siteOf(p.announced).InCommand(options)
		if flags.envFile != "" {
			options += " --env-file " + admin.ShellWord(flags.envFile)
		}
	}
	where := ""
	if flags.url != "" {
		where = " where oncegate runs"
	}
	// Only the test sample's random key is certain to be no real event's.
	if flags.body != "" || flags.event != "" || flags.sample != "test" {
		fmt.Fprintln(p.stdout, "\nIf the provider has a real event with this key, leave it, or the provider's retry will never reach the app.")
		fmt.Fprintf(p.stdout, "If you made the event up, it would raise an alarm later. Only in that case, run this%s:\n", where)
	} else {
		fmt.Fprintf(p.stdout, "\nNobody retries this test event, so it would raise an alarm later. To finish it, run this%s:\n", where)
	}
	for _, key := range keys {
		args := admin.ShellWord(key) + " " + options
		if strings.HasPrefix(key, "-") {
			args = options + " -- " + admin.ShellWord(key)
		}
		fmt.Fprintf(p.stdout, "  %s events mark-done %s\n", programName(), printable(args))
	}
	fmt.Fprintln(p.stdout)
}

// programName returns the word with which the user started oncegate, which may not be on the PATH.
func programName() string {
	if filepath.Base(os.Args[0]) != "oncegate" {
		return "oncegate"
	}
	return admin.ShellWord(os.Args[0])
}
