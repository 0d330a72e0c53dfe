package gatetest

import (
	"context"
	"fmt"
	"sync"
	"time"

	"oncegate/lock"
)

// ErrConnLost is the error of a call that a FaultyStore fails.
var ErrConnLost = fmt.Errorf("connection lost: %w", lock.ErrUnavailable)

// A Fault decides whether the nth write is applied, and whether its reply arrives.
type Fault func(n int, batch []lock.Change) (applied, replied bool)

// FailWrites is a Fault that loses every write.
func FailWrites(int, []lock.Change) (applied, replied bool) { return false, false }

// A FaultyStore wraps a store and injects failures.
type FaultyStore struct {
	lock.Store

	mu            sync.Mutex // guards the fields below
	fault         Fault
	rejects       func([]lock.Change) error
	readsFail     bool
	writes, reads int
}

// Apply implements lock.Store.
func (f *FaultyStore) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	f.mu.Lock()
	f.writes++
	applied, replied := true, true
	if f.fault != nil {
		applied, replied = f.fault(f.writes, batch)
	}
	rejects := f.rejects
	f.mu.Unlock()
	if !applied {
		return nil, ErrConnLost
	}
	if rejects != nil {
		if err := rejects(batch); err != nil {
			return nil, err
		}
	}
	results, err := f.Store.Apply(ctx, batch)
	if !replied {
		return nil, ErrConnLost
	}
	return results, err
}

// Read implements lock.Store.
func (f *FaultyStore) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	f.mu.Lock()
	f.reads++
	fails := f.readsFail
	f.mu.Unlock()
	if fails {
		return nil, ErrConnLost
	}
	return f.Store.Read(ctx, keys)
}

// Calls returns the number of writes since the last call of Set, and the number of reads.
func (f *FaultyStore) Calls() (writes, reads int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.writes, f.reads
}

// Set applies fault, which may be nil, to later writes. It numbers them from 1.
func (f *FaultyStore) Set(fault Fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fault = fault
	f.writes = 0
}

// Reject replaces the Fault with a function that can fail a write with its own error. The
// function may be nil.
func (f *FaultyStore) Reject(rejects func([]lock.Change) error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fault = nil
	f.rejects = rejects
}

// FailReads sets whether reads fail.
func (f *FaultyStore) FailReads(fail bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.readsFail = fail
}

// GoDown makes all reads and writes fail.
func (f *FaultyStore) GoDown() {
	f.Set(FailWrites)
	f.FailReads(true)
}

// ComeUp ends all failures.
func (f *FaultyStore) ComeUp() {
	f.Reject(nil)
	f.FailReads(false)
}

// A Process is a Gate that can be frozen, as if by SIGSTOP. Its store calls then block until
// it is thawed.
type Process struct {
	Gate  *lock.Gate
	Store *FaultyStore
	// SlowReply delays the reply to each write.
	SlowReply time.Duration

	mu     sync.Mutex // guards thawed
	thawed chan struct{}
}

// Freezable returns a new Process, which is thawed when the test ends.
func (f *Fixture) Freezable() *Process {
	p := &Process{Store: &FaultyStore{Store: f.Store.Sibling()}}
	p.Gate = f.Gate(frozenStore{p})
	f.T.Cleanup(p.Thaw)
	return p
}

// Freeze blocks the process's store calls.
func (p *Process) Freeze() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.thawed = make(chan struct{})
}

// Thaw lets the process's store calls continue.
func (p *Process) Thaw() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.thawed != nil {
		close(p.thawed)
		p.thawed = nil
	}
}

type frozenStore struct{ p *Process }

func (s frozenStore) wait(ctx context.Context) error {
	s.p.mu.Lock()
	thawed := s.p.thawed
	s.p.mu.Unlock()
	if thawed != nil {
		<-thawed
	}
	return ctx.Err()
}

func (s frozenStore) Apply(ctx context.Context, batch []lock.Change) ([]lock.Result, error) {
	if err := s.wait(ctx); err != nil {
		return nil, err
	}
	defer time.Sleep(s.p.SlowReply)
	return s.p.Store.Apply(ctx, batch)
}

func (s frozenStore) Read(ctx context.Context, keys []lock.Key) ([]lock.Record, error) {
	if err := s.wait(ctx); err != nil {
		return nil, err
	}
	return s.p.Store.Read(ctx, keys)
}

func (s frozenStore) Close() error { return nil }
