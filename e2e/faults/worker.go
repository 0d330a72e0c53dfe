package faults

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"oncegate/claims"
)

// workerScope is what a world's workers claim under.
const workerScope = "jobs"

// claimsAPI returns the lines by which a gate serves workers.
func (w *world) claimsAPI(g *gate) string {
	witness := ""
	if w.Policy == Witness {
		witness = fmt.Sprintf(`, witness: [{with: {event: {json: /key}}, http: "%s/effects/{event}"}]`, w.witness.URL)
	}
	return fmt.Sprintf("claims: %s\nscopes: {%s: {app_limit: %v, wait: 0s, on_unknown: %s%s}}\n", g.claims, workerScope, w.appLimit(), w.Policy, witness)
}

// work is a delivery by the claims API: a worker begins, has the app run, and settles. Where
// it would acknowledge its message, the delivery's status is 200. One that can't tell whether
// the app has stopped dies instead.
func (s *sender) work(ctx context.Context, d *Delivery) {
	client := claims.NewClient(s.gates[d.Gate].claims, "")
	defer client.Close()
	begun, err := client.Begin(ctx, claims.BeginRequest{Scope: workerScope, Key: d.Event, Renew: claims.ByConnection})
	d.Result = string(begun.Result)
	if begun.Result == claims.Done {
		d.Status, d.Result, d.Body = http.StatusOK, "replay", []byte(begun.Answer)
	}
	if err != nil || begun.Result != claims.Run {
		return
	}
	settle := claims.SettleRequest{Handle: begun.Handle, Ending: claims.EndReleased}
	if time.Since(d.Sent) < Spare/4 { // else it could not keep the app limit
		switch status, body := s.gates[d.Gate].runApp(d.Event, begun.Attempt); {
		case status == 0, status == http.StatusBadGateway, status == http.StatusGatewayTimeout:
			return
		case status/100 == 2:
			settle.Ending, settle.Answer = claims.EndDone, string(body)
			d.Status, d.Result, d.Body = http.StatusOK, "fresh", body
		case status/100 == 5 && status != http.StatusServiceUnavailable:
			settle.Ending = claims.EndUnknown
		}
	}
	other := claims.NewClient(s.gates[1-d.Gate].claims, "")
	defer other.Close()
	for end := time.Now().Add(time.Minute); !settles(client, settle) && !settles(other, settle) && time.Now().Before(end); {
		time.Sleep(100 * ms)
	}
}

func settles(client *claims.Client, settle claims.SettleRequest) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 2*storeTimeout)
	defer cancel()
	reply, err := client.Settle(ctx, settle)
	return err == nil && reply.Result != claims.Unavailable && reply.Result != claims.Overload
}

// runApp goes by the gate's own wire. The status is 0 where no whole answer came.
func (g *gate) runApp(event string, attempt int) (status int, body []byte) {
	conn, err := net.DialTimeout("tcp", g.toApp.Addr, mostDelay)
	if err != nil {
		return http.StatusServiceUnavailable, nil
	}
	defer conn.Close()
	defer time.AfterFunc(upstreamTimeout, func() { conn.Close() }).Stop()
	payload := fmt.Sprintf(`{"id":%q}`, event)
	fmt.Fprintf(conn, "POST / HTTP/1.1\r\nHost: app\r\nOncegate-Event: %s:%s\r\nOncegate-Attempt: %d\r\nContent-Length: %d\r\n\r\n%s", workerScope, event, attempt, len(payload), payload)
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return 0, nil
	}
	defer answer.Body.Close()
	if body, err = io.ReadAll(answer.Body); err != nil {
		return 0, nil
	}
	return answer.StatusCode, body
}
