package health

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"oncegate/admin/display"
	"oncegate/config"
	"oncegate/telemetry/fleet"
)

// hostsOf returns the sorted names of the replicas' hosts.
func hostsOf(replicas []fleet.Replica) (hosts []string) {
	for i := range replicas {
		hosts = append(hosts, replicas[i].Host)
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

func listHosts(replicas []fleet.Replica) string {
	return display.Shortened(strings.Join(hostsOf(replicas), ", "), 80)
}

// affected returns a sentence that names the hosts of the running replicas for which has is true.
// It returns "" if there are none, or if the site has only one server.
func (f *Facts) affected(has func(fleet.Replica) bool) string {
	replicas := slices.DeleteFunc(f.running(), func(r fleet.Replica) bool { return !has(r) })
	if len(replicas) == 0 || len(hostsOf(f.running())) < 2 {
		return ""
	}
	return " This affects " + listHosts(replicas) + "."
}

// differingSecrets reports running replicas that have different secrets for a route. It is only a
// warning until signatures fail with some of them, because a rotation reaches the servers one by one.
func (f *Facts) differingSecrets(r *config.Route, s *fleet.Signals, groups map[string][]fleet.Replica) Problem {
	var since time.Time // when a replica last loaded other secrets
	for _, replica := range fleet.Current(f.Replicas) {
		if loaded := replica.Own[r.Name].SecretsSince; loaded.After(since) {
			since = loaded
		}
	}
	lasting := f.Now.Sub(since) >= deployPeriod
	var failing []fleet.Replica
	rejected := 0
	for id, replicas := range groups {
		wrong := s.EvidenceFor(id).WrongSignatures.Count
		rejected += wrong
		// Anyone can send a wrong signature, so one is not enough while a rotation may be in progress.
		if wrong >= persistentCount || wrong > 0 && lasting {
			failing = append(failing, replicas...)
		}
	}
	p := Problem{
		Kind: KindSignatures, Subject: "servers", Since: &since, Warning: len(failing) == 0, Notify: lasting,
		Reason:   describeSecretGroups(groups),
		NextStep: "Give every server the same secrets, and restart oncegate where you changed them.",
	}
	if f.Config.FromInit {
		p.NextStep = "Give the app the same secrets on every server, and rebuild any cached configuration. If this remains, run `oncegate init --apply` on each."
	}
	if len(failing) > 0 {
		p.Reason += " Signatures fail on " + listHosts(failing) + "."
	}
	if rejected > 0 && rejectionLosesEvent(r) {
		p.Notify = true
		p.NextStep += redeliver
	}
	return p
}

// describeSecretGroups names the hosts of each group of replicas. The smallest group comes first,
// because it is the most likely to be wrong.
func describeSecretGroups(byID map[string][]fleet.Replica) string {
	groups := slices.SortedFunc(maps.Values(byID), func(a, b []fleet.Replica) int {
		return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(listHosts(a), listHosts(b)))
	})
	var others []string
	for _, group := range groups[1:] {
		others = append(others, listHosts(group))
	}
	return "The secrets on " + listHosts(groups[0]) + " differ from those on " + display.Shortened(strings.Join(others, " and on "), 160) + "."
}

// agent reports that the PHP agent of the named route, queue or job scope is not working.
func (f *Facts) agent(name string) []Problem {
	check := f.Signals[name].Agent
	reason := "The PHP agent is not working, so events cannot run"
	// With several replicas, the shared signal shows only the one that wrote last.
	if replicas := fleet.Current(f.Replicas); len(replicas) > 1 {
		broken := slices.DeleteFunc(replicas, func(r fleet.Replica) bool { return !r.Own[name].Agent.Failed() })
		if len(broken) > 0 {
			check = broken[0].Own[name].Agent
			reason = "The PHP agent is not working on " + listHosts(broken) + ", so events cannot run there"
		}
	}
	if !check.Failed() {
		return nil
	}
	next := "Run `oncegate doctor` to check the agent's installation."
	if f.Config.FromInit {
		next = "If the site's PHP version or its pool's user has changed, run `oncegate init --apply`. Otherwise run `oncegate doctor`."
	}
	return []Problem{{Kind: KindAgent, Since: &check.Since, Reason: reason + " (" + check.Error + ").", NextStep: next}}
}
