package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"time"

	"oncegate/internal/sleep"
)

const (
	// preStopSocket is the Unix socket through which `oncegate prestop` tells the sidecar
	// that its pod is terminating. It is in the state directory, which only the sidecar
	// mounts. An HTTP endpoint would let other containers and pods take this pod out of
	// service.
	preStopSocket  = "prestop.sock"
	preStopTimeout = 5 * time.Second

	// idleCloseDelay is how long after the preStop hook the sidecar closes idle connections.
	// Closing one can lose a request that the client is just sending, so connections first
	// get this time to end safely with a "Connection: close" response. The delay must be
	// shorter than the app's own preStop hook.
	idleCloseDelay = 3 * time.Second
)

// PreStop tells the sidecar that uses stateDir that its pod is terminating. It returns once
// the sidecar has stopped starting inbox events and queue messages.
func PreStop(stateDir string) error {
	conn, err := net.DialTimeout("unix", filepath.Join(stateDir, preStopSocket), preStopTimeout)
	if err != nil {
		return fmt.Errorf("could not reach the sidecar: %w; check that it runs with --sidecar", err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(preStopTimeout)); err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, conn); err != nil {
		return fmt.Errorf("the sidecar did not respond: %w", err)
	}
	return nil
}

func listenForPreStop(stateDir string) (net.Listener, error) {
	if err := os.MkdirAll(stateDir, 0o700); err != nil {
		return nil, err
	}
	path := filepath.Join(stateDir, preStopSocket)
	// A crashed sidecar leaves its socket behind.
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return net.Listen("unix", path)
}

// servePreStop waits for calls of [PreStop] until ctx is done, and starts draining when one
// arrives. The sidecar keeps serving HTTP requests while it drains, because Kubernetes
// routes traffic to a terminating pod for a few more seconds.
func (s *service) servePreStop(ctx context.Context) {
	context.AfterFunc(ctx, func() { s.preStopListener.Close() })
	for ctx.Err() == nil {
		conn, err := s.preStopListener.Accept()
		if err != nil {
			// Accept can fail temporarily, for example if the process is out of file descriptors.
			sleep.For(ctx, 100*time.Millisecond)
			continue
		}
		s.log.Info("pod is terminating")
		s.beginDrain()
		conn.Close()
		if sleep.For(ctx, idleCloseDelay) {
			// Close idle keep-alive connections. Otherwise a client could reuse one to send
			// a request after the app has stopped.
			s.public.CloseIdle()
		}
	}
}
