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

// describe says what a configuration does, in a few lines and without secrets:
// what serve prints at its start, and check at its end. The addresses are those
// that are listened on.
func describe(w io.Writer, c *config.Config, listen, health, operators string) error {
	upstream := c.Upstream.String()
	if c.Upstream.Scheme == "" {
		upstream = "the routes' own"
	}
	fmt.Fprintf(w, "listening on %s, in front of %s\n", listen, upstream)
	fmt.Fprintf(w, "health and metrics on %s\n", health)
	fmt.Fprintf(w, "operators on %s; their token is in %s\n", operators, filepath.Join(c.StateDir, api.TokenFile))
	page := admin.LocalURL(operators)
	port := page[strings.LastIndexByte(page, ':')+1:]
	fmt.Fprintf(w, "their page is %s; from a laptop: ssh -N -L %s:%s SERVER, or kubectl port-forward POD %[2]s\n", page, port, strings.TrimPrefix(page, "http://"))
	fmt.Fprintf(w, "state in %s, claims in %s, namespace %s\n", c.StateDir, c.Store, c.Namespace)
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, r := range c.Routes {
		by := r.Provider
		if by == "" {
			by = "said by hand"
		}
		fmt.Fprintf(table, "route %s\t%s\t%s\t%s\t%s\t%s\n", r.Name, r.Path, by, r.ModeName(), c.Store.Kind, rerunnable(r))
	}
	if err := table.Flush(); err != nil {
		return err
	}
	for _, r := range c.Routes {
		if r.RunsLatest() {
			fmt.Fprintf(w, "route %s: notifications have no event key; those of one object run one at a time, and one run serves all that waited\n", r.Name)
		} else if r.KeyHandmade && r.Mode != config.ModeOff && r.Rules != nil {
			fmt.Fprintf(w, "route %s: %s\n", r.Name, ruleMeans(r))
		}
		for _, passes := range unverified(r) {
			fmt.Fprintf(w, "route %s: %s\n", r.Name, passes)
		}
	}
	describeQueues(w, c.Queues)
	describeScopes(w, &c.Claims)
	return nil
}

func describeScopes(w io.Writer, api *config.Claims) {
	for _, address := range api.Addresses {
		fmt.Fprintf(w, "claims API on %s\n", address)
	}
	for _, s := range api.Scopes {
		fmt.Fprintf(w, "scope %s: app_limit %s, on_unknown %s", s.Name, s.Policy.AppLimit, s.OnUnknown)
		if s.Value != "" {
			fmt.Fprintf(w, "; jobs that agree in %s run once in %s", s.Value, s.Policy.Retention)
		}
		fmt.Fprintln(w)
	}
}

// ruleMeans says what a key by hand makes of two deliveries that share it.
func ruleMeans(r *config.Route) string {
	what := "deliveries"
	if r.Batches {
		what = "a batch's items"
	}
	means := fmt.Sprintf("%s that agree in %s are one event, which runs once", what, strings.Join(r.Rules.KeyNames(), ", "))
	switch r.OnMismatch {
	case config.MismatchReject:
		return means + "; once it is done, another payload is refused (on_mismatch: refuse)"
	case config.MismatchRun:
		return means + " for each payload (on_mismatch: run)"
	}
	return means + "; once it is done, another payload is answered as the first was and never reaches the app (on_mismatch: replay)"
}

// unverified says what of a route's requests anybody may send, and reaches the app.
func unverified(r *config.Route) (says []string) {
	if r.Mode != config.ModeEnforce {
		return nil // nothing is kept from the app
	}
	if r.Verifier == nil {
		return []string{"nothing is verified: every request reaches the app, which must ask who sends it itself"}
	}
	if r.WhenVerified {
		return []string{"a stranger gets in by sending no signature: such a request reaches the app, unclaimed"}
	}
	for _, h := range r.Handshakes {
		if h.Unsigned {
			says = append(says, fmt.Sprintf("whatever has the shape of the handshake %q (%s) reaches the app unsigned", h.Name, strings.Join(h.Methods, ", ")))
		}
	}
	return says
}

// rerunnable says which events' requests are kept, so that `oncegate claims rerun`
// can forward them again.
func rerunnable(r *config.Route) string {
	switch {
	case r.Mode != config.ModeEnforce:
		return "rerun: none, nothing is claimed"
	case r.KeepsNoRequest():
		return "rerun: none, no request is kept"
	case r.Record == config.RecordFull:
		return "rerun: all"
	case r.Record == config.RecordNone:
		return "rerun: what ended unknown"
	}
	return "rerun: until done"
}

func describeQueues(w io.Writer, queues []*config.Queue) {
	for _, q := range queues {
		means := "messages that agree in " + strings.Join(q.Rules.KeyNames(), ", ") + " are one event, which runs once"
		if q.KeyedByPlace {
			means = "a message runs once however often it is delivered; without a key, what is published twice runs twice"
		}
		path, _, _ := strings.Cut(q.Path, "?") // its query may hold a token
		fmt.Fprintf(w, "queue %s: from %s to POST %s, scope %s, on_unknown %s\nqueue %[1]s: %[6]s\n", q.Name, q.Provider, path, q.Scope, q.OnUnknown, means)
	}
}
