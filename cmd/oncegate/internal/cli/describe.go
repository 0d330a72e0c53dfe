package cli

import (
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"text/tabwriter"

	"oncegate/admin"
	"oncegate/admin/api"
	"oncegate/config"
)

// describe prints the configuration summary that the serve and check commands show. The
// summary contains no secrets. The listeners' addresses are passed separately from c, so
// that serve can show the actual port when the configuration asks for port 0.
func describe(w io.Writer, c *config.Config, listen, health, adminAddr string) error {
	upstream := c.Upstream.String()
	if c.Upstream.Scheme == "" {
		upstream = "each route's own upstream"
	}
	fmt.Fprintf(w, "listening on %s, forwarding to %s\n", listen, upstream)
	fmt.Fprintf(w, "health and metrics on %s\n", health)
	fmt.Fprintf(w, "admin API on %s; the token is in %s\n", adminAddr, filepath.Join(c.StateDir, api.TokenFile))
	page := admin.LocalURL(adminAddr)
	port := page[strings.LastIndexByte(page, ':')+1:]
	fmt.Fprintf(w, "dashboard at %s; for remote access: ssh -N -L %s:%s SERVER, or kubectl port-forward POD %[2]s\n", page, port, strings.TrimPrefix(page, "http://"))
	fmt.Fprintf(w, "state in %s, claims in %s, namespace %s\n", c.StateDir, c.Store, c.Namespace)
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, r := range c.Routes {
		by := r.Provider
		if by == "" {
			by = "custom"
		}
		fmt.Fprintf(table, "route %s\t%s\t%s\t%s\t%s\t%s\n", r.Name, &r.Pattern, by, r.ModeName(), c.Store.Kind, describeStoredRequests(r))
	}
	if err := table.Flush(); err != nil {
		return err
	}
	for _, r := range c.Routes {
		switch {
		case r.Run == config.RunTurns:
			fmt.Fprintf(w, "route %s: %s take turns; duplicates still reach the app\n", r.Name, describeTurns(r))
		case r.Run == config.RunLatest:
			fmt.Fprintf(w, "route %s: notifications have no event key; each object's notifications run one "+
				"at a time\n", r.Name)
		case r.CustomKey && r.Handling != config.HandleOff && r.Rules != nil:
			fmt.Fprintf(w, "route %s: %s\n", r.Name, describeKeyRule(r))
		}
		for _, passes := range unverified(r) {
			fmt.Fprintf(w, "route %s: %s\n", r.Name, passes)
		}
	}
	describeQueues(w, c.Queues)
	describeScopes(w, &c.Claims)
	return nil
}

// describeTurns describes which requests take turns on a route with run: turns.
func describeTurns(r *config.Route) string {
	if r.Ordering.Lock == nil {
		return "identical requests"
	}
	return "requests for one object"
}

func describeScopes(w io.Writer, api *config.Claims) {
	for _, address := range api.Addresses {
		fmt.Fprintf(w, "claims API on %s\n", address)
	}
	for _, s := range api.Scopes {
		fmt.Fprintf(w, "scope %s: app_limit %s, on_unknown %s", s.Name, s.Policy.AppLimit, s.OnUnknown)
		if len(s.UniqueBy) > 0 {
			fmt.Fprintf(w, "; jobs with the same %s run once in %s", strings.Join(s.UniqueBy, " and "), s.Policy.Retention)
		}
		fmt.Fprintln(w)
	}
}

// describeKeyRule explains how a route with a custom key rule treats deliveries that have
// the same key.
func describeKeyRule(r *config.Route) string {
	what := "deliveries"
	if r.Batches {
		what = "batch items"
	}
	means := fmt.Sprintf("%s with the same %s are one event, which runs once", what, strings.Join(r.Rules.KeyNames(), ", "))
	switch r.OnMismatch {
	case config.MismatchReject:
		return means + "; after it is done, a different payload is rejected (on_mismatch: reject)"
	case config.MismatchRun:
		return means + " for each payload (on_mismatch: run)"
	}
	return means + "; after it is done, a different payload gets the stored response and never reaches the app (on_mismatch: replay)"
}

// unverified describes the requests that reach the app on an enforced route without
// verification.
func unverified(r *config.Route) (notes []string) {
	if !r.Enforced() {
		return nil // the other modes forward every request
	}
	if r.Verifier == nil {
		return []string{"signatures are not verified, so the app must authenticate requests itself"}
	}
	for _, h := range r.Handshakes {
		if h.Unsigned {
			notes = append(notes, fmt.Sprintf("requests that match the handshake %q (%s) reach the app without a signature", h.Name, strings.Join(h.Methods, ", ")))
		}
	}
	return notes
}

// describeStoredRequests describes which requests the route stores for `oncegate events
// retry`.
func describeStoredRequests(r *config.Route) string {
	switch {
	case !r.Enforced():
		return "stores requests: not until the route is enforced"
	case r.NeverStoresRequests(), r.Run == config.RunTurns:
		return "stores requests: never"
	case r.Run == config.RunLatest && r.Handling != config.HandleInbox:
		return "stores requests: never (run: latest without an inbox)"
	case r.StoreRequests == config.RecordFull:
		return "stores requests: always"
	case r.KeepsUnfinishedRequests():
		return "stores requests: until done"
	case r.KeepsFailedRequests():
		return "stores requests: after a failure"
	}
	return "stores requests: if the outcome is unknown"
}

func describeQueues(w io.Writer, queues []*config.Queue) {
	for _, q := range queues {
		means := "messages with the same " + strings.Join(q.Rules.KeyNames(), ", ") + " are one event, which runs once"
		if q.KeyedByMessageID {
			means = "redeliveries are stopped, but without a key rule a message that is published twice runs twice"
		}
		path, _, _ := strings.Cut(q.Path, "?") // the query string may contain a token
		fmt.Fprintf(w, "queue %s: from %s to POST %s, scope %s, on_unknown %s\nqueue %[1]s: %[6]s\n", q.Name, q.Provider, path, q.Scope, q.OnUnknown, means)
	}
}
