package setup

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/internal/nginxconf"
)

// checkCopy compares the site's nginx server block with the copy that serves its webhooks. c is the
// site's configuration. It returns nil if the copy is current, a failure if the copy may run other
// code or apply other access rules, and otherwise a warning.
func (s Site) checkCopy(c *config.Config) *health.Problem {
	p := s.plan(c)
	problem := &health.Problem{Kind: health.KindSite, Warning: true}
	conf, err := nginxconf.Load(p.Nginx)
	if err != nil {
		problem.Reason = "Could not check whether oncegate's copy of the nginx site is current (" + err.Error() + ")."
		problem.NextStep = "Run `nginx -t`."
		return problem
	}
	// Find the site by its include, because its root may have changed.
	var senders directives
	for _, http := range conf.Named("http") {
		p.site.http = http
		senders = filter(http.Block.Named("server"), p.host.sendsWebhooks)
	}
	if senders == nil || c.PublicURL == nil || c.Upstream.Address != p.Inner {
		return nil // the copy is not in use, and the probes report a bypass
	}
	p.site.servers = filter(senders, func(d directive) bool { return d.Block.Named("return") == nil })
	if p.site.servers == nil {
		return p.checkClosedSite(senders[0])
	}
	host := c.PublicURL.Hostname()
	p.site.main = slices.MaxFunc(p.site.servers, func(a, b directive) int { return rank(a, host) - rank(b, host) })

	current, wanted, err := p.copies()
	switch {
	case err != nil:
		problem.Warning = false
		problem.Reason = "oncegate's copy of the nginx site is out of date, and cannot be updated (" + err.Error() + ")."
	case current.Format("") == wanted.Format(""):
		return nil
	case p.codeRules(current) != p.codeRules(wanted):
		problem.Warning = false
		problem.Reason = "Webhooks may run old code, because the nginx site " + p.site.main.Where() + " has changed since init copied it."
	case accessRules(current).Format("") != accessRules(wanted).Format(""):
		// Any page can be requested through the copy, with a URL that could disguise a webhook.
		problem.Warning = false
		problem.Reason = "Requests that pass through oncegate use old access rules, because the nginx site " + p.site.main.Where() + " has changed since init copied it."
	default:
		problem.Reason = "Webhooks use a copy of the nginx site " + p.site.main.Where() + ", and some of its settings are out of date."
	}
	problem.NextStep = "Run `oncegate init " + p.siteFlag() + " --apply`."
	return problem
}

// checkClosedSite reports that the return directive of server does not stop its webhooks.
func (p *Plan) checkClosedSite(server directive) *health.Problem {
	isClosedCopy := func(d directive) bool { return d.File == p.innerFile() && d.Block.Named("return") != nil }
	if slices.ContainsFunc(p.site.http.Block.Named("server"), isClosedCopy) {
		return nil // the directive is in a file that the copy includes too
	}
	return &health.Problem{
		Kind:     health.KindSite,
		Reason:   "The nginx site " + server.Where() + " is closed with a return directive, but webhooks still reach the app through oncegate.",
		NextStep: "To stop webhooks too, move `return` above the line that includes " + p.host.snippet() + ", and reload nginx.",
	}
}

// sendsWebhooks reports whether a server block includes the snippet, and has no return before it.
func (h Host) sendsWebhooks(server directive) bool {
	for i := range server.Block {
		start := directive{Block: server.Block[:i+1]}
		if h.includes(start, h.snippet()) {
			return true
		}
		if start.Block.Named("return") != nil {
			return false
		}
	}
	return false
}

// copies returns the copy of the site that is on disk, and the one that init would write now.
func (p *Plan) copies() (current, wanted directives, err error) {
	file, readErr := read(p.innerFile())
	text, textErr := p.innerServer()
	current, currentErr := nginxconf.Parse(p.innerFile(), file.Text)
	wanted, wantedErr := nginxconf.Parse(p.innerFile(), text)
	return current, wanted, cmp.Or(readErr, textErr, currentErr, wantedErr)
}

// codeRules returns the directives in ds that decide which code handles a webhook.
func (p *Plan) codeRules(ds directives) string {
	paths := []string{"/index.php"}
	for _, route := range p.Config.Routes {
		paths = append(paths, route.Path, route.AgentPath())
	}
	// A webhook can also reach the locations that these directives name.
	for _, d := range slices.Concat(ds.All().Named("try_files"), ds.All().Named("rewrite")) {
		for i := range d.Args {
			target, _, _ := strings.Cut(d.Arg(i), "?")
			if strings.HasPrefix(target, "@") || strings.HasSuffix(target, ".php") {
				paths = append(paths, target)
			}
		}
	}
	mayServeWebhook := func(location directive) bool {
		expression := nginxPattern(location.Arg(0), location.Arg(1))
		belowPrefix := func(r *config.Route) bool { return r.Pattern.Prefix && mentions(expression, r.Path) }
		pattern, err := regexp.Compile(expression)
		return err != nil || slices.ContainsFunc(paths, pattern.MatchString) || slices.ContainsFunc(p.Config.Routes, belowPrefix)
	}
	choosesCode := []string{"root", "alias", "try_files", "rewrite", "include", "return", "fastcgi_pass", "fastcgi_param", "proxy_pass", "proxy_set_header", "set"}
	return within(ds, func(d directive) bool { return d.Name != "location" || mayServeWebhook(d) }, func(d directive) bool {
		return slices.Contains(choosesCode, d.Name)
	}).Format("")
}

// accessRules returns the directives in ds that decide who may send a request.
func accessRules(ds directives) directives {
	return within(ds, func(directive) bool { return true }, func(d directive) bool {
		family, _, _ := strings.Cut(d.Name, "_")
		denies := d.Name == "return" && strings.HasPrefix(d.Arg(0), "4")
		return denies || slices.Contains([]string{"allow", "deny", "auth", "satisfy", "internal"}, family)
	})
}

// within returns the directives that keep selects, with their enclosing blocks. It skips the blocks
// for which enter returns false.
func within(ds directives, enter, keep func(directive) bool) (found directives) {
	for _, d := range filter(ds, enter) {
		d.Block = within(d.Block, enter, keep)
		if d.Block != nil || keep(d) {
			found = append(found, d)
		}
	}
	return found
}

// siteFlag returns the flag with which init selects the site. It names the app's folder if that has
// changed.
func (p *Plan) siteFlag() string {
	roots := p.site.main.Block.Named("root")
	if roots == nil || rootIn(p.site.main, p.Dir) != "" || onlyProxies(p.site.main) {
		return "--site " + p.Name
	}
	dir := filepath.Clean(roots[0].Arg(0))
	if isRootOf(filepath.Dir(dir), dir) {
		dir = filepath.Dir(dir)
	}
	return "--" + string(p.Kind) + " " + dir
}

// movedTo reports whether the site's server block now serves the app in dir instead of its own.
func (s Site) movedTo(h Host, dir string) bool {
	h.ConfigDir = s.ConfigDir
	found, err := h.findSite(dir, s.Name)
	if err != nil || !h.includes(found.main, h.snippet()) {
		return false
	}
	return rootIn(found.main, dir) != "" && rootIn(found.main, s.record.Dir) == ""
}

// checkNotCopied returns an error if a server block for the site's own app still sends webhooks to
// oncegate. The block for dir may then be a copy for another app, which looks the same as a move.
func (s Site) checkNotCopied(h Host, dir string) error {
	h.ConfigDir = s.ConfigDir
	found, _ := h.findSite(dir, s.Name) // movedTo has found it
	isOriginal := func(d directive) bool { return h.sendsWebhooks(d) && rootIn(d, s.record.Dir) != "" }
	if !slices.ContainsFunc(found.http.Block.Named("server"), isOriginal) {
		return nil
	}
	return fmt.Errorf("nginx's server blocks for %[1]s and %[2]s both send their webhooks to %[3]s, because both include %[4]s\n"+
		"if %[2]s is another app, remove that line from its block\n"+
		"if %[3]s has moved there, remove the line from the block for %[1]s instead\n"+
		"then reload nginx, and run init again", s.record.Dir, dir, s.Name, h.snippet())
}
