package admin

import "context"

// maxUnresolved is the maximum number of events that Unresolved returns.
const maxUnresolved = 100

// Unresolved returns the held and unknown events that may have taken effect, for the named
// route or scope, or for all scopes if name is empty. Callers use it to warn an operator who
// turns enforcement off, because the next delivery would then run these events again.
func (svc *Service) Unresolved(ctx context.Context, name string) (Page, error) {
	return svc.Find(ctx, Query{
		Scope: svc.scopeOf(name), Status: string(StatusHeld + "," + StatusUnknown), MayHaveEffect: "yes", Limit: maxUnresolved,
	})
}
