package engine

import "oncegate/transport/forward"

// SetApp replaces the client of the default upstream, also for requests to the PHP agent and
// after reloads.
func (e *Engine) SetApp(app forward.App) error {
	c := e.Table().Config
	e.apps[c.Upstream] = app
	return e.Reload(c)
}
