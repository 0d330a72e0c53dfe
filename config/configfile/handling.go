package configfile

import (
	"oncegate/config"
	"oncegate/provider"
)

// handlingOf returns the Handling for a mode and a run setting, or "" if the mode is invalid.
func handlingOf(mode config.Mode, run config.Run) config.Handling {
	switch {
	case mode == config.ModeOff:
		return config.HandleOff
	case mode == config.ModeObserve:
		return config.HandleObserve
	case mode != config.ModeEnforce && mode != config.ModeInbox:
		return ""
	case run == config.RunTurns:
		return config.HandleTurns
	case mode == config.ModeInbox:
		return config.HandleInbox
	}
	return config.HandleDirect
}

// mode returns the route's own mode if it is set, and otherwise the less strict of the
// preset's mode and the top-level mode.
func (l *loader) mode(field string, spec routeSpec, preset provider.Preset) config.Mode {
	top := config.Mode(value(l.top.Mode))
	switch {
	case spec.Mode != nil:
		return config.Mode(*spec.Mode)
	case top != config.ModeEnforce && top != config.ModeInbox:
		return top
	case preset.Mode == string(config.ModeObserve):
		l.warn(field+".provider", "defaults to mode: observe (%s); to enforce it anyway, set mode: enforce on the route", preset.ModeReason)
		return config.ModeObserve
	}
	return top
}

// runOf returns a route's run setting. The preset's value applies only if the route sets neither
// run nor key. preset may be nil.
func runOf(spec routeSpec, preset *provider.Preset) config.Run {
	name := value(spec.Run)
	if spec.Run == nil && spec.Key == nil {
		name = value(preset).Run
	}
	switch name {
	case "latest":
		return config.RunLatest
	case runTurns:
		return config.RunTurns
	}
	return config.RunEach
}
