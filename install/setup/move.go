package setup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"oncegate/config/configfile"
)

// claimsSocket starts the first site's oncegate whenever a queue worker connects.
const claimsSocket = "oncegate.socket"

// MoveStore stops oncegate, calls copyEvents, and starts oncegate again. Call it before Apply.
//
// copyEvents must call commit once the new store has every event. Until then, the files on disk name
// the old store, so oncegate returns to it after a failure, a kill or a reboot. Afterwards they name
// the new store, and not even a rollback of Apply changes that, because events may have run there.
// committed reports which is the case.
func (p *Plan) MoveStore(ctx context.Context, copyEvents func(commit func() error) error) (committed bool, err error) {
	if err := checkSystemd(ctx); err != nil {
		return false, err
	}
	toNewStore, err := p.storeChanges()
	if err != nil {
		return false, err
	}
	commit := func() error {
		if err := toNewStore.apply(); err != nil {
			return err
		}
		p.applied = toNewStore
		return nil
	}
	if p.IsFirst() { // undo has left the old store behind, and has stopped oncegate
		err = copyEvents(commit)
		return p.applied != nil, err
	}
	units := []string{p.host.unit()}
	if !p.host.isAdditional() && isActive(ctx, claimsSocket) {
		units = append(units, claimsSocket)
	}
	if err = run(ctx, slices.Concat([]string{"systemctl", "stop"}, units)...); err == nil {
		err = copyEvents(commit)
	}
	ctx = context.WithoutCancel(ctx)
	startErr := errors.Join(run(ctx, "systemctl", "daemon-reload"), run(ctx, slices.Concat([]string{"systemctl", "start"}, units)...))
	if startErr == nil {
		startErr = p.awaitReady(ctx)
	}
	return p.applied != nil, errors.Join(err, startErr)
}

// storeChanges returns the changes that switch the site to the new store, and do nothing else. The
// configuration comes last, so that oncegate can start after any part of them.
func (p *Plan) storeChanges() (changes, error) {
	h := p.host
	only := &Plan{host: h, given: p.given}
	var err error
	if only.record, only.recorded, err = h.readRecord(); err != nil {
		return nil, err
	}
	isLoaded := only.hasStoreFile()
	if err := only.saveSecret(h.storeFile(), strings.TrimSpace(p.overlay()[h.storeFile()])); err != nil || p.IsFirst() {
		return only.changes, err
	}
	if !isLoaded {
		if err := only.write(h.dropIn(), only.Files[h.dropIn()].Written.Text+loadCredential(h.storeFile()), 0o644); err != nil {
			return nil, err
		}
	}
	file, now, err := h.readConfig()
	if err != nil {
		return nil, err
	}
	next := now
	if next.Text, err = only.setStore(string(configfile.DecodeText([]byte(now.Text)))); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	only.edit(file, now, next)
	return only.withRecord()
}

// after returns the changes that remain of cs when those in applied have been made.
func (cs changes) after(applied changes) changes {
	rest := slices.Clone(cs)
	for i := range rest {
		if j := slices.IndexFunc(applied, func(c change) bool { return c.path == rest[i].path }); j >= 0 {
			rest[i].from = applied[j].to
		}
	}
	return rest
}
