// Package doctor checks the configuration and oncegate's dependencies, and suggests fixes.
//
//	report := doctor.Examine(ctx, doctor.Options{Config: c, Store: store})
//	for _, f := range report { ... }
//	if report.Errors() > 0 { ... }
//
// It is safe to run in production. It sends no events to the app, follows no redirects, and
// puts a timeout on every request. Its only write is a test record in the scope
// "oncegate-doctor", which expires after one second. Findings never contain secrets.
package doctor

import (
	"context"
	"io"
	"os"
	"strings"
	"time"

	"oncegate/admin"
	"oncegate/admin/health"
	"oncegate/config"
	"oncegate/internal/untrusted"
	"oncegate/lock/store/sqlitestore"
	"oncegate/lock/store/storecheck"
)

// A Verdict is the severity of a finding.
type Verdict string

// The verdicts. An Error breaks a guarantee, and a Warning may break one. Skipped marks a
// check that did not run, so that it is not mistaken for a success.
const (
	OK      Verdict = "ok"
	Warning Verdict = "warning"
	Error   Verdict = "error"
	Skipped Verdict = "skipped"
)

// A Finding is the result of one check.
type Finding struct {
	What    string  `json:"what"`  // config, secrets, store, clock, upstream, nginx, ...
	Where   string  `json:"where"` // a route, a file, an address
	Verdict Verdict `json:"verdict"`
	Found   string  `json:"found"`
	Advice  string  `json:"advice,omitempty"` // the suggested fix
}

// A Report lists the findings in the order of the checks.
type Report []Finding

// Errors returns the number of findings with the verdict Error.
func (r Report) Errors() (n int) {
	for _, f := range r {
		if f.Verdict == Error {
			n++
		}
	}
	return n
}

// lines joins a multi-line error message into one line.
var lines = strings.NewReplacer(":\n\t", ": ", "\n\t", "; ", "\n", "; ")

func (r *Report) add(what, where string, v Verdict, found, advice string) {
	*r = append(*r, Finding{what, where, v, lines.Replace(found), advice})
}

// Options configure Examine.
type Options struct {
	// Config is required.
	Config *config.Config
	// Store is the configured store. It is nil if the SQLite file does not exist yet.
	Store storecheck.Backend
	// Service reads the routes' health from Store. It may be nil.
	Service *admin.Service
	// FPM, Nginx and Apache are the configuration files to check. FPM lists pool files.
	FPM, Nginx, Apache []string
	// DefaultFPM is true if the user did not choose the files in FPM, so that they may have nothing
	// to do with the app.
	DefaultFPM bool
	// Site lists the ways in which the site has changed since init set it up.
	Site []health.Problem
	// Public is the origin that senders use, such as https://shop.example. If it is empty,
	// public_url is used, unless probes are disabled.
	Public string
	// SkipPublic omits everything about the public address, for a site that is not routed yet.
	SkipPublic bool
	// Verbose adds a finding for every URL variant that is probed.
	Verbose bool
	// Laravel is the directory of an app whose queue settings to check, if any. Artisan is
	// the path of oncegate's artisan wrapper, and ClaimsToken is the token that it uses.
	Laravel, Artisan, ClaimsToken string
	// RunAs is the user who starts that app if the caller is root. If it is nil, root skips the app.
	RunAs *untrusted.User
	// Timeout limits each request. The default is five seconds.
	Timeout time.Duration

	// Tests replace the functions below.
	//
	// fileSystem returns the type of network file system that contains path, or "".
	fileSystem func(path string) (name string, known bool)
	// inPod reports whether the process runs in Kubernetes. mounts opens
	// /proc/self/mountinfo.
	inPod  func() bool
	mounts func() (io.ReadCloser, error)
	// writable returns an error if files cannot be created in dir.
	writable func(dir string) error
}

const defaultTimeout = 5 * time.Second

// Examine runs all checks.
func Examine(ctx context.Context, o Options) Report {
	if o.Timeout == 0 {
		o.Timeout = defaultTimeout
	}
	if o.fileSystem == nil {
		o.fileSystem = sqlitestore.NetworkFileSystem
	}
	if o.writable == nil {
		o.writable = mayWrite
	}
	if o.inPod == nil {
		o.inPod = func() bool { return os.Getenv("KUBERNETES_SERVICE_HOST") != "" }
	}
	if o.mounts == nil {
		o.mounts = func() (io.ReadCloser, error) { return os.Open("/proc/self/mountinfo") }
	}
	var r Report
	r.configuration(o.Config)
	r.files(o)
	r.store(ctx, o)
	mayUseFPM := r.upstreams(ctx, o)
	r.agents(ctx, o.Config)
	r.senders(o.Config)
	r.limits(o, mayUseFPM)
	r.nginx(o)
	r.apache(o.Apache)
	r.laravel(ctx, o)
	r.clientAddress(o.Config)
	bypassed := r.public(ctx, o)
	r.health(ctx, o, bypassed)
	return r
}

// configuration reports the configuration's warnings, and whether each route verifies its
// deliveries.
func (r *Report) configuration(c *config.Config) {
	for _, w := range c.Warnings {
		r.add("config", "-", Warning, w, "")
	}
	if len(c.Warnings) == 0 {
		r.add("config", "-", OK, "the configuration is valid", "")
	}
	for _, route := range c.Routes {
		switch {
		case route.Verifier != nil:
			r.add("secrets", route.Name, OK, "present and in the expected format", "")
		case route.Run == config.RunTurns, route.MaxDailyEvents > 0:
			r.add("secrets", route.Name, Skipped, "the app must verify the deliveries itself", "")
		default:
			r.add("secrets", route.Name, Warning, "deliveries are not verified, so anyone can block a real event by sending its ID first", "configure verification if the sender signs its requests")
		}
	}
}
