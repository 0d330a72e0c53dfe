package main

import (
	"errors"
	"fmt"
	"net/url"

	"oncegate/config"
)

// checkSample looks at what is asked for before anything is read.
func (f *sendFlags) checkSample() error {
	switch {
	case f.sample != "test" && f.sample != "business":
		return &usageError{errors.New("--sample must be test or business")}
	case f.sample == "business" && f.body != "":
		return &usageError{errors.New("--sample has no meaning with --body, which is sent in place of a sample")}
	case f.yes && f.sample != "business":
		return &usageError{errors.New("--yes has no meaning without --sample business")}
	}
	return nil
}

// checkReach keeps what looks like business on this machine, unless it is said
// that it may leave: to the app behind an address it is business. The app of a
// configuration's route is looked at as well, since oncegate hands it on.
func (f *sendFlags) checkReach(route *config.Route, target *url.URL) error {
	if f.sample != "business" || f.yes || f.dryRun {
		return nil
	}
	var far string
	switch up := route.Upstream; {
	case !onThisMachine(target.Hostname()):
		far = target.Host
	case f.provider == "" && up.Host != "" && !onThisMachine(up.Host):
		far = up.Address + ", where route " + route.Name + " leads,"
	default:
		return nil
	}
	return &usageError{fmt.Errorf("--sample business looks like business, and is business to the app that gets it: an order may be marked as paid; %s is not this machine, so say --yes if that app may act on it, or leave --sample out", far)}
}
