package dashboard

import (
	"slices"

	"oncegate/config"
)

// A navLink is a link to one of the dashboard's screens.
type navLink struct {
	Label, Path string
	Current     bool // the link leads to the screen or section that is being shown
}

// A section is a group of screens with one tab in the main navigation.
type section struct {
	label string
	// screens lists the section's pages. The section's main tab opens the first page. If there are
	// several pages, they are also shown as a second row of tabs.
	screens []navLink
	// unlisted contains the URL paths of pages that belong to the section but have no tab of their
	// own, such as /event in the Events section.
	unlisted []string
}

func (h *handler) sections() []section {
	eventScreens := []navLink{{Label: "All events", Path: "/events"}, {Label: "Needs attention", Path: "/waiting"}, {Label: "Rejected", Path: "/rejected"}}
	return []section{
		{"Overview", []navLink{{Path: "/"}}, []string{"/status"}},
		{"Events", eventScreens, []string{"/event", "/preview", "/result"}},
		{"Routes", h.routeScreens(), []string{"/inbox", "/queues"}},
		{"Audit log", []navLink{{Path: "/audit"}}, nil},
	}
}

// routeScreens returns the screens of the Routes section, omitting features that are not in
// use.
func (h *handler) routeScreens() []navLink {
	c, screens := h.Service.Settings(), []navLink{{Label: "All routes", Path: "/routes"}}
	hasBacklog := h.Service.CachedBacklogs != nil && len(h.Service.CachedBacklogs()) > 0
	if hasBacklog || slices.ContainsFunc(c.Routes, func(r *config.Route) bool { return r.Handling == config.HandleInbox }) {
		screens = append(screens, navLink{Label: "Inbox", Path: "/inbox"})
	}
	if len(c.Queues) > 0 {
		screens = append(screens, navLink{Label: "Queues", Path: "/queues"})
	}
	return screens
}

// navigation returns the main tabs and, if there is one, the second row of tabs for the
// screen at path.
func (h *handler) navigation(path string) (tabs, subtabs []navLink) {
	for _, s := range h.sections() {
		i := slices.IndexFunc(s.screens, func(l navLink) bool { return l.Path == path })
		tabs = append(tabs, navLink{s.label, s.screens[0].Path, i >= 0 || slices.Contains(s.unlisted, path)})
		if i >= 0 && len(s.screens) > 1 {
			subtabs = s.screens
			subtabs[i].Current = true
		}
	}
	return tabs, subtabs
}
