// Package demo implements `oncegate demo`. It sends the same duplicated Stripe events to
// two copies of a small shop, one of them behind oncegate, and compares the effects.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
)

var errUnexpectedResults = errors.New("the demo produced unexpected results")

// Run runs the demo and writes its report to w. If once is false, it then keeps serving
// until ctx is done or the process is interrupted. The server reports the given version.
func Run(ctx context.Context, w io.Writer, version string, once bool) (err error) {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	dir, err := os.MkdirTemp("", "oncegate-demo-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	env, err := newEnvironment(ctx, dir, version)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, env.close()) }()

	load, err := newWorkload(env)
	if err != nil {
		return err
	}
	fmt.Fprintf(w, "Sending %d Stripe events, each %d times, to a shop without oncegate and to one behind it ...\n\n", demoEvents, demoCopies)
	without := load.send(ctx, env.unprotected.url)
	with := load.send(ctx, env.front)
	if ctx.Err() != nil {
		return nil // interrupted before there were results
	}
	without.effects = env.unprotected.Effects()
	with.effects = env.protected.Effects()
	if err := printReport(w, without, with); err != nil {
		return err
	}
	if checkErr := errors.Join(without.checkEffects(demoCopies), with.checkEffects(1), with.checkResponses()); checkErr != nil {
		return fmt.Errorf("%w: %w; the log is below\n%s", errUnexpectedResults, checkErr, tail(env.log))
	}
	if once {
		return nil
	}
	if err := sendHeldEvent(ctx, env); err != nil {
		return err
	}
	link, err := env.loginLink(ctx)
	if err != nil {
		return fmt.Errorf("get a link to the dashboard: %w", err)
	}
	if err := printHints(w, env, link, with.totals()); err != nil {
		return err
	}
	<-ctx.Done()
	fmt.Fprintln(w, "\nStopping and removing the temporary folder.")
	return nil
}

// tail returns the last 4 KiB of a log file.
func tail(file string) string {
	const limit = 4 << 10
	data, err := os.ReadFile(filepath.Clean(file))
	if err != nil {
		return err.Error()
	}
	return string(data[max(0, len(data)-limit):])
}
