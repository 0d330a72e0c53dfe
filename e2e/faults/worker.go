package faults

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"oncegate/queue/claimsapi/claimstest"
	"oncegate/queue/claimsapi/wire"
)

// workerScope is the scope of the workers' claims.
const workerScope = "jobs"

// claimsAPI returns the YAML that enables the claims API on a replica.
func (sc *scenario) claimsAPI(g *gate) string {
	return fmt.Sprintf("claims: %s\nscopes: {%s: {app_limit: %v, wait: 0s, on_unknown: %s}}\n", g.claims, workerScope, sc.appLimit(), sc.Policy.onUnknown())
}

// work acts as a queue worker: it claims the event, calls the app and settles the claim. It
// sets d.Status to 200 if the worker would acknowledge its message. If the app may still be
// running, it simulates a crash by not settling.
func (s *sender) work(ctx context.Context, d *Delivery) {
	client := claimstest.NewClient(s.gates[d.Gate].claims, "")
	defer client.Close()
	begun, err := client.Begin(ctx, wire.BeginRequest{Scope: workerScope, Key: d.Event, Renew: wire.ByConnection})
	d.Result = string(begun.Result)
	if begun.Result == wire.Done {
		d.Status = http.StatusOK
		d.Result = "replay"
		d.Body = []byte(begun.Response)
	}
	if err != nil || begun.Result != wire.Run {
		return
	}
	settle := wire.SettleRequest{Handle: begun.Handle, Outcome: wire.OutcomeReleased}
	// Call the app only if the claim was granted quickly. Otherwise the run might end after
	// app_limit, so release the claim without running the event.
	if time.Since(d.Sent) < spare/4 {
		switch status, body := s.gates[d.Gate].runApp(d.Event, begun.Attempt); {
		case status == 0, status == http.StatusBadGateway, status == http.StatusServiceUnavailable, status == http.StatusGatewayTimeout:
			return
		case status/100 == 2:
			settle.Outcome = wire.OutcomeDone
			settle.Response = string(body)
			d.Status = http.StatusOK
			d.Result = "fresh"
			d.Body = body
		case status != notRun:
			settle.Outcome = wire.OutcomeUnknown
		}
	}
	other := claimstest.NewClient(s.gates[1-d.Gate].claims, "")
	defer other.Close()
	for end := time.Now().Add(time.Minute); !settles(client, settle) && !settles(other, settle) && time.Now().Before(end); {
		time.Sleep(100 * ms)
	}
}

func settles(client *claimstest.Client, settle wire.SettleRequest) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 2*storeTimeout)
	defer cancel()
	reply, err := client.Settle(ctx, settle)
	return err == nil && reply.Result != wire.Unavailable && reply.Result != wire.Overload
}

// notRun is the status from runApp if the app was unreachable or declined the request.
const notRun = -1

// runApp calls the app through g.toApp, the TCP proxy that injects faults. It returns status
// 0 if the response is incomplete.
func (g *gate) runApp(event string, attempt int) (status int, body []byte) {
	conn, err := net.DialTimeout("tcp", g.toApp.Addr, maxDelay)
	if err != nil {
		return notRun, nil
	}
	defer conn.Close()
	defer time.AfterFunc(workerTimeout, func() { conn.Close() }).Stop()
	payload := fmt.Sprintf(`{"id":%q}`, event)
	fmt.Fprintf(conn, "POST / HTTP/1.1\r\nHost: app\r\nOncegate-Event: %s:%s\r\nOncegate-Attempt: %d\r\nContent-Length: %d\r\n\r\n%s", workerScope, event, attempt, len(payload), payload)
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return 0, nil
	}
	defer resp.Body.Close()
	if body, err = io.ReadAll(resp.Body); err != nil {
		return 0, nil
	}
	if resp.Header.Get("Retry-After") != "" {
		return notRun, nil
	}
	return resp.StatusCode, body
}
