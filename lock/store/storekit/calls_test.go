package storekit

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestWritesThatHangLeaveAConnectionToReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &Wrapper{Failed: func(_ string, err error) error { return err }}
		w.Pool(2)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		connections := make(chan struct{}, 2)
		ended := make(chan error)
		for range 3 {
			go func() {
				ended <- w.Write(ctx, "write", func() (bool, error) {
					connections <- struct{}{}
					<-ctx.Done()
					<-connections
					return false, ctx.Err()
				})
			}()
		}
		synctest.Wait()
		if len(connections) != 1 {
			t.Errorf("writes hold %d of 2 connections", len(connections))
		}
		for range 3 {
			if err := <-ended; !errors.Is(err, context.DeadlineExceeded) {
				t.Error(err)
			}
		}
	})
}

func TestPoolShrinksWhileTheServerIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &Wrapper{Failed: func(_ string, err error) error { return err }, Full: func(error) bool { return true }}
		w.Pool(4)
		// burst makes 30 calls of 10 ms each.
		burst := func(serverLimit int) (refusals int64, took time.Duration) {
			var refused atomic.Int64
			server := make(chan struct{}, serverLimit)
			call := func() (bool, error) {
				select {
				case server <- struct{}{}:
					time.Sleep(10 * time.Millisecond)
					<-server
					return false, nil
				default:
					refused.Add(1)
					return false, errors.New("too many connections")
				}
			}
			start := time.Now()
			var callers sync.WaitGroup
			for range 30 {
				callers.Go(func() {
					if err := w.Write(t.Context(), "write", call); err != nil {
						t.Error(err)
					}
				})
			}
			callers.Wait()
			return refused.Load(), time.Since(start)
		}
		if refusals, _ := burst(1); refusals != 3 {
			t.Errorf("the full server refused %d connections, want 3", refusals)
		}
		time.Sleep(fullPause)
		if _, took := burst(4); took != 100*time.Millisecond {
			t.Errorf("afterwards, the calls took %v, want 100ms on three connections", took)
		}
	})
}
