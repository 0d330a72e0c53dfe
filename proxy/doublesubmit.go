package proxy

import (
	"cmp"
	"context"
	"crypto/sha256"
	"slices"
	"strings"
	"sync"
	"time"

	"oncegate/config"
	"oncegate/delivery"
	"oncegate/keyextract"
	"oncegate/lock"
	"oncegate/proxy/internal/problem"
	"oncegate/telemetry/outcome"
)

// submits reports whether a request on the path of one of the app's own forms can be
// claimed. Nothing is verified there, so what can't be is not refused: it passes through.
func submits(r *config.Route, h head) bool {
	if !slices.Contains(r.Methods, h.method) || h.length > r.MaxBody {
		return false
	}
	caller := r.DoubleSubmit.Caller
	if caller == nil || r.OnMissingKey != "forward" {
		return true
	}
	_, err := caller.Extract(keyextract.Parse(&delivery.Delivery{Header: h.header}))
	return err == nil
}

// A submission is a form that this process is working on. A browser drops the first
// request when it sends the second, so the second needs all of the first one's answer:
// its cookies too, which are never stored, and a failure, which is never replayed.
type submission struct {
	cookies lock.Digest // see cookiesOf
	ended   chan struct{}
	// What follows is valid once ended is closed. An answer is nil where the app gave none that
	// can be handed on.
	answer   *lock.Answer // for who has the same cookies
	toOthers *lock.Answer
	attempt  int
	unknown  *refusal // the app got the form, and gave no answer
}

// cookiesOf returns a digest of all cookies, where the caller is none: who knows no more than a
// visitor's CSRF token must not be handed their session.
func cookiesOf(f *forwarding) (sum lock.Digest) {
	if f.route.DoubleSubmit.ByCookie {
		return sum
	}
	return sha256.Sum256([]byte(strings.Join(f.delivery.Header["Cookie"], ";")))
}

// submissions are those in flight, by their claims; that bounds them.
type submissions struct{ running sync.Map }

// submit claims a form, or waits for the same one that came before it. With noRoom, which says
// why it has no seat, it can only wait.
func (all *submissions) submit(ctx context.Context, f *forwarding, noRoom error) response {
	key := lock.KeyOf(f.route.namespace, f.route.Scope, f.judgement.values.Keys[0])
	if noRoom != nil {
		found, running := all.running.Load(key)
		if !running {
			return f.refuseOrForward(ctx, refuse(noRoom))
		}
		f.delivery.Body = nil // to wait takes no room
		f.slot.Leave()
		return cmp.Or(found.(*submission).await(ctx, f), response(refuse(noRoom)))
	}
	for mine := (&submission{cookies: cookiesOf(f), ended: make(chan struct{})}); ; {
		found, running := all.running.LoadOrStore(key, mine)
		if !running {
			defer close(mine.ended)
			defer all.running.Delete(key)
			return mine.lead(ctx, f)
		}
		if res := found.(*submission).await(ctx, f); res != nil {
			return res
		}
	}
}

// await returns what a later click is answered; nil: the submission has left nothing for it.
func (s *submission) await(ctx context.Context, f *forwarding) response {
	waiting, stop := context.WithDeadline(ctx, f.delivery.Arrived.Add(f.route.Wait))
	defer stop()
	defer func(start time.Time) { f.out.Waited += time.Since(start) }(time.Now())
	f.out.Key, f.out.Tags, f.out.Duplicate = f.judgement.values.Keys[0], f.judgement.values.Tags, true
	select {
	case <-waiting.Done():
		return refuse(problem.ErrBusy)
	case <-s.ended:
	}
	if s.unknown != nil {
		return new(*s.unknown)
	}
	answer := s.toOthers
	if cookiesOf(f) == s.cookies {
		answer = s.answer
	}
	if answer == nil {
		return nil
	}
	f.out.Attempt = s.attempt
	return &replay{outcome.Waited, answer}
}

// lead claims a form, and leaves the app's answer, or that none came, to those who wait for it. They
// get it also where the store is out and the form went unclaimed.
func (s *submission) lead(ctx context.Context, f *forwarding) response {
	res := f.claim(ctx)
	if refused, ok := res.(*refusal); ok {
		res = f.refuseOrForward(ctx, refused)
	}
	if refused, ok := res.(*refusal); ok && problem.Of(refused.err).Word == outcome.Unknown {
		s.unknown = new(*refused)
	}
	own, ok := res.(*relay)
	if !ok {
		return res
	}
	body, stub := own.body, own.rest != nil
	if stub {
		body = nil
	}
	s.answer = keep(own.status, own.header, body, stub, append([]string{"Set-Cookie"}, f.route.ReplayHeaders...))
	s.attempt = f.out.Attempt
	switch {
	case f.route.Succeeds(own.status):
		s.toOthers = keep(own.status, own.header, body, stub, f.route.ReplayHeaders)
	case problem.ServerError(own.status): // the order may be saved; a debugging page shows the request's cookies
		s.toOthers = keep(own.status, nil, nil, true, nil)
	}
	return res
}
