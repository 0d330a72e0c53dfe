package configfile

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"oncegate/config"
)

func optionsFor(text string, env ...string) Options {
	return Options{Path: "f", Overlay: map[string]string{"f": text}, Env: append(env, "HOME=/h", "ONCEGATE_UPSTREAM=http://app")}
}

func TestErrorsNameTheirSectionAndRoute(t *testing.T) {
	const a = "routes: {a: {path: /a, provider: github, secrets: s3cr3t-of-a"
	for _, c := range []struct {
		text, env string
		section   Section
		route     string
	}{
		{a + "}}\nlisten: x", "", SectionServer, ""},
		{a + "}}\nstor: x", "", SectionServer | SectionStore, ""},
		{a + "}}\nstore: {url: sqlite, pool: x}", "", SectionStore, ""},
		{a + "}}", "ONCEGATE_STORE_POOL=x", SectionStore, ""},
		{a + "}}", "ONCEGATE_NOTIFY=x", SectionNotify, ""},
		{a + "}}\npresets: {acme: {mode: x}}", "", SectionProviders, ""},
		{a + ", lease: x}}", "", SectionRoutes, "a"},
		{a + ", host: '${UNSET}'}}", "", SectionPaths, "a"},
		{a + ", mod: enforce}}", "", SectionRoutes | SectionMode, "a"},
		{a + "}, b: {path: /b, provider: github}}", "", SectionSecrets, "b"},
		{a + "}, b: {path: /b, key: {json: /id}, verify: {token: true, header: X, secrets: 'file:/absent'}}}", "", SectionSecrets, "b"},
		{a + "}, b: {path: /a, provider: github, secrets: s3cr3t-of-a}}", "", SectionRoutes, "b"},
		{"queues: {q: {path: /q, rabbitmq: {url: '${UNSET}', queue: q}}}", "", SectionRoutes, "q"},
	} {
		_, err := Load(optionsFor(c.text, c.env))
		errs, _ := errors.AsType[Errors](err)
		if len(errs) == 0 || errs[0].Section != c.section || errs[0].Route != c.route {
			t.Errorf("%q %s: got %#v, want an error in section %b and route %q", c.text, c.env, errs, c.section, c.route)
		}
	}
}

func TestLoadReportsOnlyTheSectionsThatAreNeeded(t *testing.T) {
	const text = "routes: {a: {path: /a, provider: github}}\nlisten: x\n"
	c, err := Load(optionsFor(text), SectionState, SectionStore)
	if err != nil || !c.Store.IsFile() {
		t.Errorf("got error %v, want the default store", err)
	}
	_, err = Load(optionsFor(text), WithoutSecrets)
	if errs, _ := errors.AsType[Errors](err); len(errs) != 1 || errs[0].Field != "listen" {
		t.Errorf("got %v, want only an error for listen", err)
	}
}

// An operator who cannot read the secrets must not be told that the service is misconfigured.
func TestLoadWithoutSecretsDisablesNothing(t *testing.T) {
	c, err := Load(optionsFor("routes: {a: {path: /a, provider: github}}\nnotify: ${UNSET}"), WithoutSecrets)
	if err != nil {
		t.Fatal(err)
	}
	if len(c.Routes) != 1 || len(c.Disabled.Errors) > 0 {
		t.Errorf("got %d routes and the errors %q, want the route and no errors", len(c.Routes), c.Disabled.Errors)
	}
}

// Whichever setting is invalid, the route's requests must not be forwarded like pages.
func TestNoInvalidSettingOpensARoute(t *testing.T) {
	const route = "routes: {a: {path: /a, provider: github, secrets: s3cr3t-of-a%s}}\n"
	var texts []string
	for _, value := range []string{"'${UNSET}'", "[[x]]"} {
		for _, s := range settingsOf(&topLevel{}) {
			texts = append(texts, fmt.Sprintf(route, "")+s.name+": "+value)
		}
		for _, s := range settingsOf(&routeSpec{}) {
			texts = append(texts, fmt.Sprintf(route, ", "+s.name+": "+value))
		}
	}
	protects := func(r *config.Route) bool { return r.Path == "/a" && r.Enforced() && r.RequiresSignature() }
	for _, text := range texts {
		c, err := Load(optionsFor(text), ForPages)
		if err == nil && !slices.ContainsFunc(c.PublicRoutes(), protects) {
			t.Errorf("%q: no route protects /a", text)
		}
	}
}
