package admin

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"oncegate/lock"
	"oncegate/telemetry/deliverylog"
	"oncegate/telemetry/fleet"
)

const (
	// excerptLength is how many characters of an answer a claim shows.
	excerptLength = 300
	// evidenceTime bounds one question to evidence, which a listing can do without.
	evidenceTime = 3 * time.Second
	// TakenFor is how long an operator's mark on an event lasts.
	TakenFor = time.Hour
)

func (svc *Service) entries(ctx context.Context, scope string, digest lock.Digest) ([]deliverylog.Entry, error) {
	return svc.Evidence.Find(ctx, deliverylog.Query{Namespace: svc.Namespace, Scope: scope, Digest: digest, Limit: MostTimeline})
}

// addEvidence adds what only evidence knows, until that fails.
func (svc *Service) addEvidence(ctx context.Context, claims []Claim, body bool) error {
	if svc.Evidence == nil {
		return nil
	}
	for i := range claims {
		one, cancel := context.WithTimeout(ctx, evidenceTime)
		entries, err := svc.entries(one, claims[i].Scope, claims[i].Digest)
		cancel()
		if err != nil {
			return err
		}
		claims[i].learn(entries, body)
	}
	return nil
}

func (c *Claim) learn(entries []deliverylog.Entry, body bool) {
	deliveries := 0
	for i := range entries {
		e := &entries[i]
		switch e.Kind {
		case deliverylog.KindWitness:
			c.Witness = strings.TrimSuffix(e.Result+": "+e.Detail, ": ")
		case deliverylog.KindDelivery:
			deliveries += e.Count
		}
		if e.AppStatus != 0 && e.Attempt == c.Attempt {
			c.AppStatus = e.AppStatus
			if body && e.Answer != nil {
				c.AppAnswer = excerpt(string(e.Answer.Body))
			}
		}
	}
	c.Deliveries = max(c.Deliveries, deliveries)
}

// markup is what an error page has around its words; it may be cut off anywhere. Comments
// are no part of it: Laravel's debug page begins with its exception in one.
var markup = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?is)<!--|-->|<(style|script).*?(</(style|script)>|$)|<[^>]*>?`)
})

// excerpt is the beginning of what an answer says. It is as hostile as the answer.
func excerpt(body string) string {
	if strings.HasPrefix(strings.TrimSpace(body), "<") {
		body = markup().ReplaceAllString(body, " ")
	}
	words := strings.Fields(body)
	for n := min(len(words)/2, 8); n > 1; n-- { // an error page's title, and the same as its heading
		if slices.Equal(words[:n], words[n:2*n]) {
			words = words[n:]
			break
		}
	}
	text := []rune(strings.Join(words, " "))
	return string(text[:min(len(text), excerptLength)])
}

// Shared is where the replicas of the service's namespace meet.
func (svc *Service) Shared() fleet.Registry {
	return fleet.Registry{Store: svc.Store, Namespace: svc.Namespace}
}

func subject(scope string, digest lock.Digest) string { return scope + "/" + digest.String() }

// addTaken adds who is looking into the claims that are not at rest.
func (svc *Service) addTaken(ctx context.Context, claims []Claim) error {
	var subjects []string
	for i := range claims {
		if c := &claims[i]; c.WaitingFor != "" {
			subjects = append(subjects, subject(c.Scope, c.Digest))
		}
	}
	notes, err := svc.Shared().Notes(ctx, fleet.Taken, subjects)
	for i := range claims {
		claims[i].Taken = notes[subject(claims[i].Scope, claims[i].Digest)]
	}
	return err
}

// Take marks an event as one that somebody is looking into, or takes the mark away. It is a
// courtesy among operators, changes no claim, and keeps nobody from deciding.
func (svc *Service) Take(ctx context.Context, scope string, digest lock.Digest, who string, taken bool) error {
	if _, err := svc.Show(ctx, scope, digest, false); err != nil {
		return err
	}
	lasts := TakenFor
	if !taken {
		lasts = 0
	}
	return svc.Shared().SetNote(ctx, fleet.Taken, subject(scope, digest), who, "", lasts)
}
