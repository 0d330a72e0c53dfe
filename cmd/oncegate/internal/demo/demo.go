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

// errNumbers says that the demo did not show what it has to.
var errNumbers = errors.New("the numbers are not what they must be")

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
	stage, err := newStage(ctx, dir, version)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stage.close()) }()

	play, err := newPlay(stage)
	if err != nil {
		return err
	}
	fmt.Fprintf(w, "Sending %d Stripe events, each %d times, to a shop without oncegate and to one behind it ...\n\n", demoEvents, demoCopies)
	without := play.send(ctx, stage.bare.url)
	with := play.send(ctx, stage.front)
	if ctx.Err() != nil {
		return nil // Ctrl-C, before there was anything to show
	}
	without.effects, with.effects = stage.bare.Effects(), stage.behind.Effects()
	if err := printReport(w, without, with); err != nil {
		return err
	}
	if wrong := errors.Join(without.wrong(demoCopies), with.wrong(1), with.wrongAnswers()); wrong != nil {
		return fmt.Errorf("%w: %w; the log is below\n%s", errNumbers, wrong, tail(stage.log))
	}
	if once {
		return nil
	}
	if err := printHints(w, stage); err != nil {
		return err
	}
	<-ctx.Done()
	fmt.Fprintln(w, "\nStopping; the temporary folder is removed.")
	return nil
}

// tail is the end of the demo's log, for whoever has to find out.
func tail(file string) string {
	const most = 4 << 10
	data, err := os.ReadFile(filepath.Clean(file))
	if err != nil {
		return err.Error()
	}
	return string(data[max(0, len(data)-most):])
}
