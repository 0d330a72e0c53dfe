package cli

import (
	"context"
	"fmt"
	"path/filepath"

	"oncegate/admin"
	"oncegate/config"
)

// printUnprotected lists the events of a scope, or of all scopes, that can run again now that
// oncegate no longer stops them. A failure is only a warning, because switching oncegate off
// must work without the store.
func (p *program) printUnprotected(ctx context.Context, d *admin.Service, scope string) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	page, err := d.Unresolved(ctx, scope)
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

// printUnprotectedRoutes calls printUnprotected for the installed routes that are not enforced.
func (p *program) printUnprotectedRoutes(ctx context.Context, routes []*config.Route) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	flags := configFlags{path: filepath.Join(p.systemDir, config.DefaultPath)}
	for _, r := range routes {
		if r.Mode == config.ModeEnforce {
			continue
		}
		err := p.withLocalAdmin(ctx, &flags, func(ctx context.Context, d *admin.Service) error {
			p.printUnprotected(ctx, d, r.Name)
			return nil
		})
		if err != nil {
			fmt.Fprintln(p.stderr, "warning: could not list the held events:", err)
			return
		}
	}
}
