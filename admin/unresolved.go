package admin

import "context"

// maxUnresolved is the number of events that Unresolved returns.
const maxUnresolved = 100

// Unresolved returns the held and unknown events of a route or scope that may have taken
// effect. If the route is not enforced, their next delivery runs them again. An empty name
// selects all scopes.
func (svc *Service) Unresolved(ctx context.Context, name string) (Page, error) {
	return svc.Find(ctx, Query{
		Scope: svc.scopeOf(name), Status: string(StatusHeld + "," + StatusUnknown), MayHaveEffect: "yes", Limit: maxUnresolved,
	})
}
