package dashboard

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"oncegate/admin/display"
)

// routeNames returns the names of the configured routes and queues, including routes that are off.
func (h *handler) routeNames() (names []string) {
	c := h.Service.Settings()
	for _, r := range slices.Concat(c.RoutesAndQueues(), c.Disabled.Routes) {
		names = append(names, r.Name)
	}
	return names
}

// scopeNames returns the names of the configured scopes, including those of routes that are off.
func (h *handler) scopeNames() (names []string) {
	for _, s := range h.Service.Scopes() {
		names = append(names, s.Name)
	}
	for _, r := range h.Service.Settings().Disabled.Routes {
		if !slices.Contains(names, r.Scope) {
			names = append(names, r.Scope)
		}
	}
	return names
}

// unknownName returns the screen for a filter that finds nothing and has a name that is not among the
// known ones. An empty list would wrongly suggest that all is well on the route that the operator meant.
func unknownName(name string, known []string) *view {
	text := fmt.Sprintf("Nothing was found for “%s”, and that name is not configured.", display.Shortened(name, 64))
	if len(known) > 0 {
		text += " The known names are " + strings.Join(known, ", ") + "."
	}
	return notice(http.StatusNotFound, "No such route", text)
}
