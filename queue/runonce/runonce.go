// Package runonce runs a command under a claim: what `oncegate once` does.
package runonce

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"syscall"
	"time"

	"oncegate/claims"
)

// ErrUnavailable says that oncegate, or its store, did not answer in time.
var ErrUnavailable = errors.New("oncegate is unavailable")

// A Job is a command and the claim that it runs under.
type Job struct {
	Client *claims.Client
	// Claim names scope, key, app limit and wait.
	Claim claims.BeginRequest
	// Command is not yet started, and has its Stdout and Stderr.
	Command *exec.Cmd
	// UnknownExits are the exit statuses after which it may have taken effect.
	UnknownExits []int
	// Timeout is how long oncegate may be away: before the command, and again after it. So long
	// a claim that is settling is waited for.
	Timeout time.Duration
	// Notes takes what a person should know, a line each.
	Notes io.Writer
}

// Run runs the command if its claim is free, and returns its exit status as a shell would;
// 0 where it is done or running elsewhere. With an error it has not run.
func (j *Job) Run(ctx context.Context) (status int, err error) {
	if j.Command.Err != nil {
		return 0, j.Command.Err
	}
	// A reader that has gone must not end this process before it has settled. The signal is
	// caught: ignored, it would be so for the command too.
	brokenPipe := make(chan os.Signal, 1)
	signal.Notify(brokenPipe, syscall.SIGPIPE)
	defer signal.Stop(brokenPipe)
	host, err := os.Hostname()
	if err != nil {
		return 0, err
	}
	begin := j.Claim
	begin.Token, begin.Renew, begin.Holder = rand.Text(), claims.ByConnection, host+":"+strconv.Itoa(os.Getpid())
	claim, err := j.begin(ctx, begin)
	if err != nil {
		return 0, fmt.Errorf("the command was not run: %w", err)
	}
	switch claim.Result {
	case claims.Run:
		return j.attempt(ctx, &claim)
	case claims.Done:
		j.note("skipped, it is done (by %s)", claim.Holder)
		return 0, nil
	case claims.Busy:
		j.note("skipped, it is running (on %s)", claim.Holder)
		return 0, nil
	case claims.Settling:
		return 0, fmt.Errorf("the command was not run: it is not known yet how its last run ended; try again in %s", claim.RetryAfter.Duration())
	}
	return 0, fmt.Errorf("the command was not run: its claim is %s, for the run on %s may have taken effect; see `oncegate claims show %s:%s`",
		claim.Result, claim.Holder, begin.Scope, begin.Key)
}

// begin asks for the claim, and again where that is settling for less than is left of wait and
// timeout: an oncegate that has just started takes over nothing for a grace, however old it is.
func (j *Job) begin(ctx context.Context, begin claims.BeginRequest) (claims.Reply, error) {
	waitEnds := time.Now().Add(begin.Wait.Duration())
	for {
		claim, err := persist(ctx, j.Timeout+max(0, time.Until(waitEnds)), func(ctx context.Context, b claims.BeginRequest) (claims.Reply, error) {
			b.Wait = new(claims.SecondsOf(time.Until(waitEnds)))
			return j.Client.Begin(ctx, b)
		}, begin)
		pause := claim.RetryAfter.Duration() + time.Millisecond // which it was rounded down to
		if err != nil || claim.Result != claims.Settling || pause > j.Timeout+time.Until(waitEnds) {
			return claim, err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return claim, nil
		}
	}
}

// attempt runs the command, and settles its claim.
func (j *Job) attempt(ctx context.Context, claim *claims.Reply) (status int, err error) {
	if claim.SecondRun {
		j.note("an earlier run may have taken effect")
	}
	var out output
	cmd := j.Command
	cmd.Env = append(cmd.Environ(), "ONCEGATE_EVENT="+j.Claim.Scope+":"+j.Claim.Key, "ONCEGATE_ATTEMPT="+strconv.Itoa(claim.Attempt))

	limited, cancel := context.WithTimeoutCause(ctx, claim.MayRunFor.Duration(), errors.New("its app limit is over"))
	defer cancel()
	running, kill := context.WithCancelCause(limited)
	defer kill(nil)
	stopRenewing := j.renew(ctx, claim, kill)
	status, err = execute(running, cmd, &out)
	killed := context.Cause(running)
	stopRenewing()

	end := claims.SettleRequest{Handle: claim.Handle, Ending: claims.EndReleased, Detail: "exit status " + strconv.Itoa(status)}
	stopped := false
	switch {
	case err != nil:
		end.Detail = "the command could not be started"
	case status == 0:
		end.Ending, end.Answer = claims.EndDone, end.Detail+"\n"+out.tail.String()
	case killed != nil:
		end.Ending, end.Detail, stopped = claims.EndUnknown, "killed: "+killed.Error(), true
	case out.unread.Load(): // which stops a command wherever it writes next
		end.Ending, end.Detail, stopped = claims.EndUnknown, end.Detail+", after its output could not be passed on", true
	case slices.Contains(j.UnknownExits, status):
		end.Ending = claims.EndUnknown
	}
	// Before anything that waits for a reader, notes too: that may take longer than the app limit.
	settled, unsettled := persist(context.WithoutCancel(ctx), j.Timeout, j.Client.Settle, end)
	out.passing.Wait()
	if stopped {
		j.note("%s", end.Detail)
	}
	switch {
	case unsettled != nil:
		j.note("it ended as %s, but its claim will be unknown: %v", end.Ending, unsettled)
	case settled.Result == claims.Lost:
		j.note("it ended as %s, but its claim had been taken over", end.Ending)
	}
	return status, err
}

// renew asks after the claim until stop is called. Its connection renews it; this ties it
// to a new one after oncegate's restart, and hears of an operator's release.
func (j *Job) renew(ctx context.Context, claim *claims.Reply, lost context.CancelCauseFunc) (stop func()) {
	ended, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case <-ended:
				return
			case <-time.After(claim.Lease.Duration() / 3):
			}
			// Not cut short by the command's end: that would cost the connection.
			ctx, cancel := context.WithTimeout(ctx, j.Timeout)
			reply, err := j.Client.Renew(ctx, claims.RenewRequest{Handle: claim.Handle, Renew: claims.ByConnection})
			cancel()
			// Without an answer it goes on: nobody takes over before the app limit.
			if err == nil && reply.Result == claims.Lost {
				lost(errors.New("its claim was taken over"))
			}
		}
	}()
	return func() { close(ended); <-stopped }
}

// persist repeats a call while oncegate says to ask again, for up to limit.
func persist[T any](ctx context.Context, limit time.Duration, call func(context.Context, T) (claims.Reply, error), item T) (claims.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		reply, err := call(ctx, item)
		if errors.Is(err, claims.ErrUnreachable) {
			return reply, fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
		if reply.Result != claims.Unavailable && reply.Result != claims.Overload {
			return reply, err
		}
		select {
		case <-time.After(reply.RetryAfter.Duration()):
		case <-ctx.Done():
			return reply, fmt.Errorf("%w: %s", ErrUnavailable, reply.Error)
		}
	}
}

func (j *Job) note(format string, args ...any) {
	fmt.Fprintf(j.Notes, "oncegate: %s:%s: %s\n", j.Claim.Scope, j.Claim.Key, fmt.Sprintf(format, args...))
}
