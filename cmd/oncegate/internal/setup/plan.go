package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"oncegate/admin/doctor"
	"oncegate/cmd/oncegate/internal/setup/nginxconf"
	"oncegate/config"
	"oncegate/internal/fpmconf"
)

// ErrNoApp says that no app was named, now or before.
var ErrNoApp = errors.New("say where the app is: --laravel, --wordpress or --php, with its folder")

// A Plan is what would be changed on a host.
type Plan struct {
	// Report is what was found, and what is wrong already.
	Report doctor.Report
	// Config is what oncegate would run by.
	Config *config.Config

	record           // as it will be
	recorded content // its file as it is
	host     Host
	site     site
	pool     pool
	envFile  string // where the secrets are; empty where there is no such file
	env      map[string]string
	changes  changes
}

// Plan looks at the host and the app, and changes nothing. With an error the plan holds
// nothing but the Report so far. The error may be ErrNoApp or an *EditedError.
func (h Host) Plan(ctx context.Context, o Options) (*Plan, error) {
	p := &Plan{host: h}
	for _, step := range []func() error{
		func() error { return p.recall(o) },
		p.followLink,
		p.planEnv,
		p.findServers,
		func() error { return p.planConfig(ctx, o) },
		p.planPool,
		p.planDropIn,
		p.planNginx,
	} {
		if err := step(); err != nil {
			return &Plan{Report: p.Report}, err
		}
	}
	return p, nil
}

// Diff returns what Apply would change, as a unified diff without secrets.
func (p *Plan) Diff() string { return p.changes.diff() }

// Export writes the files as they would be below a folder, each under its whole path.
func (p *Plan) Export(dir string) error {
	for _, c := range p.changes {
		if err := put(filepath.Join(dir, c.path), c.to); err != nil {
			return err
		}
	}
	return nil
}

func (p *Plan) note(v doctor.Verdict, what, where, found, advice string) {
	p.Report = append(p.Report, doctor.Finding{What: what, Where: where, Verdict: v, Found: found, Advice: advice})
}

func (p *Plan) recall(o Options) (err error) {
	if p.record, p.recorded, err = p.host.readRecord(); err != nil {
		return err
	}
	// Deploys without downtime keep the release that is served behind this link.
	if _, err := os.Readlink(filepath.Join(o.Dir, "current")); err == nil && o.Dir != "" {
		o.Dir = filepath.Join(o.Dir, "current")
	}
	if o.Dir != "" && p.Dir != "" && !sameFile(o.Dir, p.Dir) {
		return fmt.Errorf("this server's oncegate is set up for %s, and init serves one app: oncegate undo takes it out there", p.Dir)
	}
	p.Options, p.Nginx = o.over(p.Options), p.host.Nginx
	if p.Dir == "" {
		return ErrNoApp
	}
	if _, err := os.Stat(p.Dir); err != nil {
		return fmt.Errorf("the app's folder can't be read (%w): run init on the app's server, with the path of your own app", err)
	}
	return nil
}

// followLink spells the app's folder as nginx does, where that is by a link: under sudo
// "." is the release behind it, which a later deploy removes.
func (p *Plan) followLink() error {
	s, err := p.host.findSite(p.Dir, "")
	if err != nil {
		return nil //nolint:nilerr // findServers says it, once the right to read is clear
	}
	roots := []string{filepath.Clean(s.root)}
	if target, err := os.Readlink(roots[0]); err == nil {
		if !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(roots[0]), target)
		}
		roots = append(roots, filepath.Clean(target))
	}
	for _, root := range roots {
		for _, dir := range []string{root, filepath.Dir(root)} {
			if behind, err := filepath.EvalSymlinks(dir); err == nil && behind != dir && filepath.IsAbs(dir) && sameFile(dir, p.Dir) {
				p.Dir = dir
				return nil
			}
		}
	}
	return nil
}

// statedURL is the public address as a person or the app says it.
func (p *Plan) statedURL() (*url.URL, bool) {
	return config.ParseOrigin(cmp.Or(p.Public, p.env["APP_URL"], p.env["WP_HOME"]))
}

func (p *Plan) findServers() (err error) {
	host := ""
	if u, ok := p.statedURL(); ok {
		host = u.Hostname()
	}
	if p.site, err = p.host.findSite(p.Dir, host); err != nil {
		return err
	}
	// Behind oncegate the main block's rules hold: through it another's could be escaped,
	// and its webhooks would run against the main block's database.
	var alike nginxconf.Block
	for _, server := range p.site.servers {
		differs := "serves the app too, but lets in or runs it by other rules than " + p.site.main.Where()
		switch {
		case rules(server.Block).Format("") == rules(p.site.main.Block).Format(""):
			alike = append(alike, server)
			p.note(doctor.OK, "nginx", server.Where(), "serves the app", "")
		case p.host.includes(server, p.host.snippet()):
			return fmt.Errorf("%s: take the include of oncegate's snippet out of this block, or give it the same rules: it %s, which its webhooks now follow", server.Where(), differs)
		default:
			p.note(doctor.Fault, "nginx", server.Where(), differs+", and is left alone: it is a way round oncegate",
				"let it redirect, give it the same rules (access, fastcgi_*, proxy_*, set), or deny the webhooks' paths there; it must not include oncegate's snippet")
		}
	}
	p.site.servers = alike
	p.pool, err = p.host.poolAt(p.site.fastCGI())
	return err
}

// planEnv links oncegate's file of variables to the app's .env, unless somebody has put
// variables of their own there.
func (p *Plan) planEnv() error {
	ours, apps := p.host.envFile(), filepath.Join(p.Dir, ".env")
	now, err := read(ours)
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w; run this as root", err)
	} else if err != nil {
		return err
	}
	unused := now.Link == "" && !regexp.MustCompile(`(?m)^\s*[^#\s]`).MatchString(now.Text)
	switch _, err := os.Stat(apps); {
	case err == nil && unused:
		p.envFile = apps
		p.Files[ours] = writtenFile{Before: now, Written: content{Link: apps}}
		p.changes = append(p.changes, change{ours, now, content{Link: apps}})
	case now.Link == apps:
		p.envFile = apps
	case err == nil && now.Link != "" && now.same(p.Files[ours].Written):
		p.envFile = apps
		p.Files[ours] = writtenFile{Before: p.Files[ours].Before, Written: content{Link: apps}}
		p.changes = append(p.changes, change{ours, now, content{Link: apps}})
	case now.exists():
		p.envFile = ours
	default:
		return nil
	}
	p.env, err = config.ReadDotenv(p.envFile)
	return err
}

// assumedLimit is app_limit where nothing bounds a request.
const assumedLimit = 120 * time.Second

// poolLimit is request_terminate_timeout as it will be.
func (p *Plan) poolLimit() time.Duration { return cmp.Or(p.AppLimit, p.pool.Limit) }

func (p *Plan) appLimit() time.Duration {
	return cmp.Or(fpmconf.EndsWithin(p.poolLimit()), assumedLimit)
}

// planPool bounds requests only where that is asked for: it holds for every page too. It
// judges the app_limit that oncegate would run by, which somebody may have edited.
func (p *Plan) planPool() error {
	believed := p.appLimit()
	for _, route := range p.Config.Routes {
		if route.Upstream.Address == p.Inner {
			believed = min(believed, route.AppLimit)
		}
	}
	limit, ends := seconds(believed), seconds(p.appLimit())
	switch {
	case p.pool.File == "":
		p.note(doctor.Warning, "app_limit", p.site.main.Where(), "no pool of PHP-FPM was found for the site; a request is taken to end within "+limit, "--php-fpm names the pool's file, --app-limit another time")
		return nil
	case p.poolLimit() == 0:
		p.note(doctor.Warning, "app_limit", p.pool.File, "no request_terminate_timeout: a request may work for longer than "+limit+", and be run again beside itself", "--app-limit "+seconds(fpmconf.LimitFor(cmp.Or(believed, assumedLimit)))+" sets it, for every page of this pool, and reloads PHP-FPM")
	case believed < p.appLimit():
		p.note(doctor.Fault, "app_limit", p.pool.File, "a request may work for "+ends+", longer than app_limit ("+limit+"), and be run again beside itself", "set app_limit: "+ends+" in "+p.host.configFile())
	default:
		p.note(doctor.OK, "app_limit", p.pool.File, "a request ends after "+seconds(p.poolLimit())+", at the latest after "+ends, "")
	}
	if p.poolLimit() == p.pool.Limit {
		return nil
	}
	const mark = "; set by oncegate init"
	p.FPM = p.pool.unit()
	return p.insert(p.pool.File, p.pool.End, "\nrequest_terminate_timeout = "+seconds(p.AppLimit)+" "+mark, mark)
}

func (p *Plan) planDropIn() error {
	c := p.Config
	killedAfter := c.DrainDelay + c.DrainTimeout + max(30*time.Second, c.StoreTimeout+config.AfterDrain)
	return p.write(p.host.dropIn(), fmt.Sprintf(`# Written by oncegate init: at a shutdown, attempts end before the app does.
[Unit]
After=nginx.service %s

[Service]
TimeoutStopSec=%s
Environment=ONCEGATE_KILLED_AFTER=%[2]s
`, p.pool.unit(), seconds(killedAfter)), 0o644)
}
