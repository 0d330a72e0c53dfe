package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"oncegate/admin/doctor"
	"oncegate/cmd/oncegate/internal/setup/phpapp"
	"oncegate/config"
	"oncegate/internal/strictyaml"
	"oncegate/provider"
)

// planConfig plans oncegate.yaml. One that somebody has edited is theirs: it stays, and
// nginx's lines follow it. given are the options of this run alone.
func (p *Plan) planConfig(ctx context.Context, given Options) error {
	file := p.host.configFile()
	now, err := read(file)
	if err != nil {
		return err
	}
	if now.exists() && !now.same(p.Files[file].Written) {
		return p.keepConfig(given)
	}
	text, err := p.configText(ctx)
	if err != nil {
		return err
	}
	if p.Config, err = p.load(text); err != nil {
		return err
	}
	for _, path := range slices.Sorted(maps.Keys(p.Names)) {
		if !slices.ContainsFunc(p.Config.Routes, func(r *config.Route) bool { return r.Path == path }) {
			return fmt.Errorf("%s has a route and would lose it: keep it with --route, or take it out of %s yourself", path, file)
		}
	}
	return p.write(file, text, 0o644)
}

func (p *Plan) keepConfig(given Options) (err error) {
	file := p.host.configFile()
	if given.Mode != "" || given.Public != "" || given.Routes != nil || given.AppLimit != 0 {
		return fmt.Errorf("%s was edited, so init leaves it alone: say it there, then run oncegate init --apply", file)
	}
	if p.Config, err = config.Load(config.Options{Path: file, EnvFile: p.envFile, Env: []string{"STATE_DIRECTORY=" + stateDir}}); err != nil {
		return err
	}
	if up := p.Config.Upstream; p.Config.PublicURL == nil || up.Scheme != "http" || up.Address != p.Inner {
		return fmt.Errorf("%s does not have the upstream and a public_url as init writes them: move it away, and run init again", file)
	}
	p.note(doctor.OK, "config", file, "was edited, and stays as it is; nginx's lines follow it", "")
	return nil
}

const stateDir = "/var/lib/oncegate"

func (p *Plan) configText(ctx context.Context) (string, error) {
	origins, err := p.origins()
	if err != nil {
		return "", err
	}
	hooks, err := p.webhooks(ctx)
	if err != nil {
		return "", err
	}
	if err := p.chooseAddresses(); err != nil {
		return "", err
	}
	routes := ""
	for _, h := range hooks {
		// Tried as it will be enforced, so that the second day brings no surprise.
		routes += p.route(h, p.topLevel(origins, config.ModeEnforce)+routes)
	}
	if p.Kind == Laravel {
		p.examineLaravel(ctx, hooks, origins[0])
	}
	if routes == "" {
		return "", errors.New("there is no webhook to protect yet: see above, or name one, as in --route stripe=/stripe/webhook")
	}
	return p.topLevel(origins, p.Mode) + routes, nil
}

// origins returns the address that senders were told, and then the site's others.
func (p *Plan) origins() ([]*url.URL, error) {
	all := p.site.origins()
	public, ok := p.statedURL()
	if ok {
		i := slices.IndexFunc(all, func(u *url.URL) bool { return u.Host == public.Hostname() })
		if i >= 0 {
			if p.Public == "" && all[i].Scheme == "https" {
				public.Scheme = "https" // APP_URL is often older than the certificate
			}
			all = slices.Delete(all, i, i+1)
		}
		if i >= 0 || p.Public != "" || all == nil {
			all = slices.Insert(all, 0, public)
		}
	}
	if all == nil {
		return nil, fmt.Errorf("%s names no host: say the address that senders were told, as in --public https://shop.example", p.site.main.Where())
	}
	return all, nil
}

// chooseAddresses takes ports that are free, and far from those that apps' own servers like.
func (p *Plan) chooseAddresses() error {
	const first, last = 9170, 9179
	for port := last; port >= first && p.Inner == ""; port-- {
		l, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port))
		if err != nil {
			continue
		}
		l.Close()
		if p.Listen == "" {
			p.Listen = l.Addr().String()
		} else {
			p.Inner = l.Addr().String()
		}
	}
	if p.Inner == "" {
		return fmt.Errorf("no two ports between %d and %d are free on 127.0.0.1", first, last)
	}
	return nil
}

// setting is a line of YAML with its comment.
func setting(text, comment string) string { return fmt.Sprintf("%-36s # %s\n", text, comment) }

func list(items []string) string { return `["` + strings.Join(items, `", "`) + `"]` }

func (p *Plan) topLevel(origins []*url.URL, mode config.Mode) string {
	text := "# Written by oncegate init. After an edit: oncegate init --apply\n" +
		"# Every setting: /usr/share/doc/oncegate/docs/reference/configuration.md\nversion: 1\n" +
		setting("mode: "+string(mode), "observe counts duplicates, enforce stops them, off passes all") +
		setting("listen: "+p.Listen, "where nginx sends the webhooks") +
		setting("trusted_proxies: 127.0.0.1", "nginx") +
		setting("upstream: http://"+p.Inner, "the app: "+p.host.innerFile()) +
		setting("public_url: "+origins[0].String(), "what senders were told; probed each hour")
	var further []string
	for _, u := range origins[1:] {
		further = append(further, u.String())
	}
	if further != nil {
		text += setting("probe_urls: "+list(further), "the site's other names")
	}
	return text + setting("state_dir: "+stateDir, "the claims; no deploy touches it") +
		setting("app_limit: "+seconds(p.appLimit()), "the longest that PHP works on one request: PHP-FPM's limit and a third") +
		setting("drain_timeout: "+seconds(min(p.appLimit(), assumedLimit)), "how long a stop waits for the app") +
		"routes:\n"
}

// route returns a webhook's lines, if they make a right configuration of the text
// before them; else nothing, and the report says why.
func (p *Plan) route(h phpapp.Webhook, before string) string {
	preset, err := provider.Get(h.Provider)
	if err != nil || strings.ContainsAny(h.Path, `{$"\`) || strings.ContainsFunc(h.Path, unprintable) {
		p.note(doctor.Warning, "webhook", h.Path, "is left out: its provider or its exact path is not known ("+h.Source+")",
			"--route PROVIDER=PATH names both; docs/reference/configuration.md shows a route for a sender that `oncegate providers` lacks")
		return ""
	}
	name, secrets := p.routeName(h), phpapp.SecretVariables(h.Provider, p.env)
	text := routeText(name, h, preset, secrets)
	_, err = p.load(before + text)
	file := cmp.Or(p.envFile, p.host.envFile())
	advice := "set it in " + file
	if faults, ok := errors.AsType[strictyaml.Faults](err); ok {
		err = errors.New(strings.TrimPrefix(faults[0].Field, "routes."+name+".") + " " + faults[0].Msg)
		if secrets == nil && strings.HasSuffix(faults[0].Field, ".secrets") {
			variable := phpapp.Variable(h.Provider, "webhook_secret")
			err, advice = errors.New(variable+" is not set"), "add the line "+variable+"=... to "+file
		}
	}
	if err != nil {
		p.note(doctor.Warning, "webhook", h.Path, "is left out: "+err.Error(),
			fmt.Sprintf("%s, and run init again; `oncegate providers %s` says where to find it", advice, h.Provider))
		return ""
	}
	p.Names[h.Path] = name
	if preset.Mode == string(config.ModeObserve) {
		p.note(doctor.Warning, "webhook", h.Path, preset.Title+", found by "+h.Source+", can only be observed: "+preset.ObserveWhy, "")
	} else {
		p.note(doctor.OK, "webhook", h.Path, preset.Title+", found by "+h.Source, "")
	}
	return text
}

// unprintable keeps out of root's files and terminal what an app may put into a path.
func unprintable(r rune) bool { return !strconv.IsPrint(r) }

// routeName never gives a path another name than it had: claims are kept under it.
func (p *Plan) routeName(h phpapp.Webhook) string {
	name, taken := h.Provider, slices.Collect(maps.Values(p.Names))
	for n := 2; slices.Contains(taken, name); n++ {
		name = h.Provider + "-" + strconv.Itoa(n)
	}
	return cmp.Or(p.Names[h.Path], name)
}

func routeText(name string, h phpapp.Webhook, preset *provider.Preset, secrets []string) string {
	text := fmt.Sprintf("  %s:\n    path: %q\n    provider: %s\n", name, h.Path, h.Provider)
	var references, params []string
	for _, variable := range secrets {
		references = append(references, "${"+variable+"}")
	}
	if references != nil {
		text += "    secrets: " + list(references) + "\n"
	}
	for _, param := range slices.Sorted(maps.Keys(preset.Params)) {
		if preset.Params[param].Required {
			params = append(params, fmt.Sprintf(`%s: "${%s}"`, param, phpapp.Variable(h.Provider, param)))
		}
	}
	if params != nil {
		text += "    params: {" + strings.Join(params, ", ") + "}\n"
	}
	if preset.Payments {
		text += setting("    on_unknown: hold", "after a 500 or a lost answer you decide: oncegate claims ls --held")
	}
	if h.Provider == "stripe" {
		text += setting("    tags: {order: {json: /data/object/metadata/order_id}}", "oncegate claims ls --tag order=4471")
	}
	return text + setting("    record: full", "keep requests, to run one again; they hold personal data")
}

// load reads a configuration's text as serve will.
func (p *Plan) load(text string) (*config.Config, error) {
	f, err := os.CreateTemp("", "oncegate-*.yaml")
	if err != nil {
		return nil, err
	}
	defer os.Remove(f.Name())
	_, err = f.WriteString(text)
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	return config.Load(config.Options{Path: f.Name(), EnvFile: p.envFile})
}
