package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"oncegate/config"
	"oncegate/internal/sleep"
	"oncegate/transport/forward"
)

// A PodKind describes the Kubernetes pod in which oncegate is a sidecar.
//
// A sidecar starts before the app and receives SIGTERM after it, but must send work only
// while the app is running. This file handles the start of a pod, and prestop.go its end.
type PodKind int

// The kinds of pod.
const (
	NoPod        PodKind = iota // oncegate is not a sidecar
	WebPod                      // the app serves the configured upstreams, and its pages bypass the sidecar
	WholeSitePod                // the app's pages pass through the sidecar too
	WorkerPod                   // the pod has no web server, so oncegate does not wait for one
)

func (k PodKind) servesPages() bool { return k == WebPod || k == WholeSitePod }

const (
	// readyFile is created in the state directory when the pod first becomes ready, so that
	// a restarted sidecar is ready at once, even if a secret is missing. It contains the pod's
	// name, so that a new pod on the same persistent volume ignores it.
	readyFile = "pod-ready"

	// appCheckPath is the URL path that the sidecar requests to see whether the app has
	// started. The app need not define it. A web server passes unknown paths to the app's
	// framework, so even a 404 shows that the app is running.
	appCheckPath    = "/oncegate-ready"
	appCheckTimeout = 30 * time.Second

	// appStartTime is how long a 503 may mean that the app is starting, as it does while Apache
	// waits for PHP-FPM. After that it means maintenance, from which webhooks may be exempt.
	appStartTime = 10 * time.Second

	minPodCheckDelay   = 50 * time.Millisecond
	maxPodCheckDelay   = 2 * time.Second
	podWarningInterval = 10 * time.Second
)

var (
	errAppUnavailable = errors.New("the app returned status 503")
	errBadGateway     = errors.New("the web server cannot reach the app")
)

// ready reports whether this replica may receive traffic.
func (s *service) ready() bool {
	switch {
	case s.KeepServing:
		return true
	case s.Pod == NoPod:
		return s.store.Reached()
	}
	return s.podReady.Load()
}

// podWasReady reports whether the sidecar is restarting in a pod that has been ready.
func podWasReady(o config.Options) bool {
	dir, err := config.StateDir(o)
	if err != nil {
		return false
	}
	saved, err := os.ReadFile(filepath.Join(dir, readyFile))
	return err == nil && string(saved) == podName()
}

func podName() string {
	name, _ := os.Hostname() // an empty name still works with an emptyDir
	return name
}

// awaitPod marks the pod as ready. Kubernetes sends no pages to a pod whose sidecar is not
// ready, so a sidecar waits only for what those pages need.
//
// It starts the inbox workers and queue consumers once the app can accept work.
func (s *service) awaitPod(ctx context.Context) {
	switch s.Pod {
	case WebPod:
		s.markPodReady()
		s.awaitApp(ctx, func() {})
	case WholeSitePod:
		s.awaitApp(ctx, s.markPodReady)
	case WorkerPod:
		for !s.store.Reached() {
			if !sleep.For(ctx, minPodCheckDelay) {
				return
			}
		}
		s.markPodReady()
	}
}

func (s *service) markPodReady() {
	if s.podReady.Load() {
		return
	}
	file := filepath.Join(s.current.Load().StateDir, readyFile)
	if err := os.WriteFile(file, []byte(podName()), 0o600); err != nil {
		s.log.Warn("could not record that the pod is ready", "error", err)
	}
	s.podReady.Store(true)
}

// awaitApp checks the app until it can accept work, and then starts the inbox workers and queue
// consumers. It calls responded after each response from the app.
func (s *service) awaitApp(ctx context.Context, responded func()) {
	warned, lastDown := time.Now(), time.Now()
	for delay := minPodCheckDelay; ; delay = min(2*delay, maxPodCheckDelay) {
		err := checkApp(ctx, s.current.Load())
		// A 503 counts as a response. An app in maintenance mode returns it, and its rollout
		// would otherwise never finish.
		if err == nil || errors.Is(err, errAppUnavailable) {
			responded()
		} else {
			lastDown = time.Now()
		}
		if err == nil || time.Since(lastDown) >= appStartTime {
			s.awaitingApp.Store(false)
			s.inbox.SetSuspended(false)
			s.reloadQueues()
			return
		}
		if time.Since(warned) >= podWarningInterval {
			warned = time.Now()
			s.log.Warn("waiting for the app", "error", err, "pod_ready", s.ready())
		}
		if !sleep.For(ctx, delay) {
			return
		}
	}
}

// appStarting reports whether the pod's web server is still waiting for the app behind it. A pod
// receives webhooks in that state unless the app has a readiness probe. The web server's 502
// would make their outcomes unknown, although they did not run.
func (s *service) appStarting(ctx context.Context, u config.Upstream) bool {
	return s.awaitingApp.Load() && errors.Is(checkUpstream(ctx, s.current.Load(), u), errBadGateway)
}

// reloadQueues starts, stops or updates the queue consumers to match the current
// configuration. It does nothing while a sidecar is waiting for the app to start.
func (s *service) reloadQueues() {
	s.reloadingQueues.Lock()
	defer s.reloadingQueues.Unlock()
	if !s.awaitingApp.Load() {
		s.queues.Reload(s.current.Load().Queues)
	}
}

// checkApp sends a test request to every upstream, and returns an error if one fails. It
// returns errAppUnavailable if the only failures are responses with status 503.
func checkApp(ctx context.Context, c *config.Config) (unavailable error) {
	upstreams := map[config.Upstream]bool{c.Upstream: true}
	for _, r := range c.RoutesAndQueues() {
		upstreams[r.Upstream] = true
	}
	for u := range upstreams {
		if u.Address == "" {
			continue
		}
		switch err := checkUpstream(ctx, c, u); {
		case errors.Is(err, errAppUnavailable):
			unavailable = err
		case err != nil:
			return fmt.Errorf("upstream %s: GET %s: %w; check the upstream setting, or annotate a pod that has "+
				"no web server with oncegate/pod: worker", u.Address, appCheckPath, err)
		}
	}
	return unavailable
}

// checkUpstream requests appCheckPath from u, and returns an error if the app is not serving
// requests. Merely connecting would not show that: the port may use another protocol, and
// nginx accepts connections before PHP-FPM has started.
func checkUpstream(ctx context.Context, c *config.Config, u config.Upstream) error {
	var host string
	if c.PublicURL != nil {
		host = c.PublicURL.Host
	}
	app, err := forward.New(forward.Upstream(u), forward.Options{})
	if err != nil {
		return err
	}
	defer app.Close()
	ctx, cancel := context.WithTimeout(ctx, appCheckTimeout)
	defer cancel()
	response, err := app.Forward(ctx, &forward.Request{
		Method: http.MethodGet, Target: appCheckPath, Host: host, Remote: "127.0.0.1:0", Header: http.Header{"User-Agent": {"oncegate"}},
	})
	if err != nil {
		return err
	}
	defer response.Body.Close()
	switch response.Status {
	case http.StatusBadGateway, http.StatusGatewayTimeout:
		return fmt.Errorf("%w (status %d)", errBadGateway, response.Status)
	case http.StatusServiceUnavailable:
		return errAppUnavailable
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, 64))
	if u.Scheme == "fcgi" && string(body) == "File not found.\n" {
		return fmt.Errorf("PHP-FPM found no index.php in %s", u.Root)
	}
	return err
}
