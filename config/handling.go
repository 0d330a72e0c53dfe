package config

// A Mode is a value of the mode setting.
type Mode string

const (
	ModeEnforce Mode = "enforce"
	ModeObserve Mode = "observe"
	ModeOff     Mode = "off"

	// modeInbox is a way to enforce, so [Route.Mode] reports it as ModeEnforce.
	ModeInbox Mode = "inbox"
)

// A Run is the value of the run setting: what tells one of a route's events from another.
type Run uint8

const (
	RunEach   Run = iota // every event has a key, and runs once
	RunLatest            // a notification has no key, and prompts the app to fetch an object
	RunTurns             // oncegate verifies nothing, and only keeps requests from overlapping
)

// A Handling is what a route does with its deliveries. It follows from the mode and run settings.
type Handling string

const (
	// HandleOff passes requests through, as if the route did not exist.
	HandleOff Handling = "off"
	// HandleObserve forwards every delivery, and counts the duplicates.
	HandleObserve Handling = "observe"
	// HandleTurns forwards every request once it has its object lock. It takes no claims.
	HandleTurns Handling = "turns"
	// HandleDirect claims a delivery, and forwards it while its sender waits.
	HandleDirect Handling = "direct"
	// HandleInbox stores a delivery and responds at once. A worker forwards it later.
	HandleInbox Handling = "inbox"
)

// Claims reports whether the route takes claims, so that requests must not bypass it.
func (r *Route) Claims() bool { return r.Handling == HandleDirect || r.Handling == HandleInbox }

// Enforced reports whether the route acts on its deliveries, by claiming them or by making them
// take turns.
func (r *Route) Enforced() bool { return r.Claims() || r.Handling == HandleTurns }

// UsesKeys reports whether the route's deliveries have event keys. If not, all of them run.
func (r *Route) UsesKeys() bool { return r.Run == RunEach }

// Mode returns ModeEnforce, ModeObserve or ModeOff.
func (r *Route) Mode() Mode {
	if r.Enforced() {
		return ModeEnforce
	}
	return Mode(r.Handling)
}

// ModeName returns the route's mode as it is written in the configuration.
func (r *Route) ModeName() string {
	if r.Handling == HandleInbox {
		return string(ModeInbox)
	}
	return string(r.Mode())
}
