package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"oncegate/admin"
	"oncegate/admin/display"
)

// maxCandidates is the number of matching keys at which expandKey stops searching.
const maxCandidates = 10

// expandKey returns the event key that a table has shortened to text. It searches the scope, or all
// scopes if that is empty. It returns text if that is a whole key or matches none, and an error if
// it matches several.
func (p *program) expandKey(ctx context.Context, f adminFlags, scope, text string) (string, error) {
	start, end, ok := display.CutShortKey(text)
	if !ok {
		return text, nil
	}
	var keys []string
	f.scans = true
	err := p.withAdmin(ctx, &f, func(ctx context.Context, a adminAPI) error {
		// The key of a job may contain an ellipsis.
		if whole, err := a.Find(ctx, admin.Query{Scope: scope, Key: text, Limit: 1}); err != nil || len(whole.Events) > 0 {
			return err
		}
		q := admin.Query{Scope: scope, Text: end, Limit: admin.MaxDecisionEvents}
		for more := true; more && len(keys) < maxCandidates; more = q.After != "" {
			page, err := a.Find(ctx, q)
			if err != nil {
				return err
			}
			for i := range page.Events {
				key := page.Events[i].Key
				matches := strings.HasPrefix(key, start) && strings.HasSuffix(key, end)
				if matches && len(keys) < maxCandidates && !slices.Contains(keys, key) {
					keys = append(keys, key)
				}
			}
			q.After = page.Next
		}
		return nil
	})
	switch {
	case err != nil:
		return "", adminError(err)
	case len(keys) == 0:
		return text, nil
	case len(keys) == 1:
		return keys[0], nil
	}
	for i, key := range keys {
		keys[i] = printable(key)
	}
	return "", &usageError{fmt.Errorf("several keys match %s; pass a whole key, such as:\n  %s", printable(text), strings.Join(keys, "\n  "))}
}
