package cli

import (
	"context"
	"fmt"

	"oncegate/admin"
	"oncegate/config"
)

// printUnprotected is called after enforcement is turned off. It lists the held and unknown
// events that may have taken effect, because a redelivery would now run them again. An empty
// scope selects all scopes. A store error is only a warning, because turning oncegate off
// must work while the store is down.
func (p *program) printUnprotected(ctx context.Context, svc *admin.Service, scope string) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	page, err := svc.Unresolved(ctx, scope)
	if err == nil && len(page.Events) > 0 {
		fmt.Fprintln(p.stdout, "\nThese events may have taken effect, and will run again if they are redelivered:")
		err = p.printEvents(page.Events)
	}
	if page.More {
		fmt.Fprintln(p.stdout, "More events are affected than are shown.")
	}
	if err != nil {
		fmt.Fprintln(p.stderr, "warning: could not list the held events:", err)
	}
}

// printUnprotectedRoutes warns, for each route that is not in enforce mode, about the events
// that may have taken effect and that a redelivery would run again.
func (p *program) printUnprotectedRoutes(ctx context.Context, routes []*config.Route) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	for _, r := range routes {
		if r.Enforced() {
			continue
		}
		err := p.withLocalAdmin(ctx, p.siteConfig(), func(ctx context.Context, svc *admin.Service) error {
			p.printUnprotected(ctx, svc, r.Name)
			return nil
		})
		if err != nil {
			fmt.Fprintln(p.stderr, "warning: could not list the held events:", err)
			return
		}
	}
}
