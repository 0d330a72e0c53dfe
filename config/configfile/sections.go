package configfile

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

// A Section is a set of settings. Sections can be combined with |. Each error of a
// configuration belongs to a section, and the caller of [Load] states which sections it needs.
type Section uint

// Has reports whether s contains any of the given sections.
func (s Section) Has(sections Section) bool { return s&sections != 0 }

// The sections. A setting's section tag assigns it; see the package comment.
const (
	// SectionFile is the file's syntax. Every caller needs it.
	SectionFile Section = 1 << iota
	// SectionState is state_dir.
	SectionState
	// SectionStore locates the store and the delivery log. It includes the --env-file, which may
	// name the store.
	SectionStore
	// SectionNamespace is what it takes to read claims from the store: namespace and
	// encryption_keys.
	SectionNamespace
	// SectionProviders is presets, providers_dir and the files in that directory.
	SectionProviders
	// SectionPaths decides which requests belong to a route or queue.
	SectionPaths
	// SectionMode is mode, at the top level or on a route.
	SectionMode
	// SectionUpstream is the upstream of one route or queue.
	SectionUpstream
	// SectionSecrets is used only to verify or sign the requests of one route or queue.
	SectionSecrets
	// SectionRoutes is every other setting of a route or queue, and the top-level settings that
	// only routes and queues use.
	SectionRoutes
	// SectionAgent is agent_key_file.
	SectionAgent
	// SectionPages is the pages that take object locks.
	SectionPages
	// SectionJobs is the claims API and its scopes.
	SectionJobs
	// SectionAdmin is admin_tokens.
	SectionAdmin
	// SectionNotify is the notification channels, and the URL that their messages link to.
	SectionNotify
	// SectionProbes is what a probe of the public URL depends on, besides the routes' paths and
	// modes. Its settings also belong to other sections.
	SectionProbes
	// SectionServer is every other top-level setting, such as listen and upstream.
	SectionServer

	// AllSections is the whole configuration.
	AllSections Section = 1<<iota - 1
	// noSection is for an error that is never reported, and only suppresses its consequences.
	noSection Section = 0
)

// Sets of sections that several commands need.
const (
	// ForPages is what a process needs to forward the site's pages, and to tell them from
	// webhooks.
	ForPages = SectionServer | SectionState | SectionPaths
	// WithoutSecrets is for commands that work only with the store. A route whose secrets are
	// invalid then has no Verifier, so its stored requests must not be displayed.
	WithoutSecrets = AllSections &^ (SectionSecrets | SectionAgent | SectionNotify)
)

var sectionTags = map[string]Section{
	"state": SectionState, "store": SectionStore, "namespace": SectionNamespace, "providers": SectionProviders,
	"paths": SectionPaths, "mode": SectionMode, "upstream": SectionUpstream, "secrets": SectionSecrets,
	"routes": SectionRoutes, "agent": SectionAgent, "pages": SectionPages, "jobs": SectionJobs,
	"admin": SectionAdmin, "notify": SectionNotify, "probes": SectionProbes, "server": SectionServer,
}

// section returns the sections that the setting's tag names, or fallback if it has no tag.
func (s setting) section(fallback Section) (sections Section) {
	for name := range strings.FieldsSeq(s.tag.Get("section")) {
		section, ok := sectionTags[name]
		if !ok {
			panic(fmt.Sprintf("config: the setting %s has the unknown section %q", s.name, name))
		}
		sections |= section
	}
	return cmp.Or(sections, fallback)
}

var listIndex = regexp.MustCompile(`\[\d+\]`)

// sectionOf returns the section of a field such as "routes.stripe.secrets[0]", and the name of
// the route or queue that contains it, if any.
func sectionOf(field string) (_ Section, route string) {
	names := strings.Split(listIndex.ReplaceAllString(field, ""), ".")
	top, known := findSetting(&topLevel{}, names[0])
	switch {
	case field == "":
		return AllSections, ""
	case !known:
		// It may be a misspelling of store, and a command must not open the default store instead.
		return SectionServer | SectionStore, ""
	case top.name == "routes" && len(names) > 1:
		return routeSection(&routeSpec{}, names[2:]), names[1]
	case top.name == "queues" && len(names) > 1:
		return routeSection(&queueSpec{}, names[2:]), names[1]
	}
	return top.section(SectionServer), ""
}

// routeSection returns the section of a setting within spec, which is a route or a queue. names
// is the path to the setting, and is empty for the route as a whole.
func routeSection(spec any, names []string) Section {
	if len(names) == 0 {
		return SectionPaths
	}
	s, known := findSetting(spec, names[0])
	if !known {
		return misspelledSection(spec, names[0])
	}
	// A signature scheme can have its own secrets.
	if inner, ok := findSetting(&schemeSpec{}, names[len(names)-1]); ok && s.name == "verify" {
		s = inner
	}
	return s.section(SectionRoutes)
}

// misspelledSection returns the sections that an unknown setting of a route or queue may have
// been meant for. A route that lacks one of its settings might be less strict than intended, or
// match fewer requests.
func misspelledSection(spec any, name string) Section {
	sections := SectionRoutes | SectionMode
	for _, s := range settingsOf(spec) {
		if strings.HasPrefix(name, s.name) {
			sections |= s.section(SectionRoutes) & SectionPaths
		}
	}
	return sections
}
