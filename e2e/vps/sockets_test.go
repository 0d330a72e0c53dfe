package vps_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// The addresses that init gives the first site.
const (
	publicAddress = "127.0.0.1:9179"
	healthAddress = "127.0.0.1:9180"
	adminAddress  = "127.0.0.1:9181"
)

const (
	dropIn       = "/etc/systemd/system/oncegate.service.d/test.conf"
	removeDropIn = "rm " + dropIn + "; systemctl daemon-reload"
)

// A githubSite is an app with a route for GitHub, which never retries a delivery.
type githubSite struct {
	*vpsFixture
	app, host, unit string
	pushes          atomic.Int64
}

// tryRestarts checks that systemd keeps oncegate's ports open while it restarts, and only then.
func tryRestarts(t *testing.T, f *vpsFixture) {
	shop := &githubSite{vpsFixture: f, app: "shop", host: "shop.example", unit: "oncegate"}
	staging := &githubSite{vpsFixture: f, app: "staging", host: "staging.shop.example", unit: "oncegate@staging.shop.example"}
	for _, s := range []*githubSite{shop, staging} {
		f.addGitHubHandler(t, s.app)
		f.Run(t, "oncegate init --laravel /home/forge/"+s.app+" --route github=/github --app-limit 60s --mode enforce --apply")
	}
	f.waitReload(t)

	for _, s := range []*githubSite{shop, staging} {
		t.Run(s.app+" restarts", func(t *testing.T) { s.sendThrough(t, "systemctl restart "+s.unit, 0) })
		// Only a delivery that the killed process had accepted may fail.
		t.Run(s.app+" crashes", func(t *testing.T) { s.sendThrough(t, "systemctl kill --signal SIGKILL "+s.unit, steadySenders) })
	}
	t.Run("an upgrade", func(t *testing.T) { shop.sendThrough(t, "dpkg -i oncegate_*.deb", 0) })
	t.Run("an upgrade waits for every site's handlers", staging.upgradeDuringHandler)
	t.Run("restarts that interrupt each other", func(t *testing.T) {
		shop.sendThrough(t, "for pause in 0.02 0.05 0.1 0.2 0.4; do systemctl restart --no-block oncegate; sleep $pause; done; systemctl restart oncegate", 0)
	})
	t.Run("a slow handler delays no other delivery", shop.restartDuringHandler)
	t.Run("senders give up during a slow start", shop.outwaitSenders)
	t.Run("a sender gives up on an observed route", shop.abandonObservedDelivery)
	t.Run("the admin port stays open, and the health port closes", shop.inspectPortsBetweenProcesses)
	t.Run("starts keep failing", shop.failToStart)
	t.Run("listen changes", shop.changeListen)
	t.Run("stop and undo close the ports", func(t *testing.T) {
		shop.wantPortsClosedBy(t, "systemctl stop oncegate")
		shop.wantBadGateway(t)
		staging.wantPortsClosedBy(t, "oncegate undo --site "+staging.host)
	})
}

func (s *githubSite) newID() string { return fmt.Sprint("push-", s.pushes.Add(1)) }

func (s *githubSite) send(ctx context.Context, d harness.Delivery) harness.Response {
	return s.sender.Send(ctx, "http://"+s.host+"/github", d)
}

// runs returns how often the handler has run for each ID.
func (s *githubSite) runs(t *testing.T) map[string]int {
	runs := map[string]int{}
	for id := range strings.FieldsSeq(s.Run(t, "cat /home/forge/"+s.app+"/storage/pushes")) {
		runs[id]++
	}
	return runs
}

func (s *githubSite) waitReady(t *testing.T) {
	t.Helper()
	retryUntilSuccess(t, s.Machine, "oncegate healthcheck --site "+s.host)
}

// steadySenders is how many deliveries sendThrough sends at a time.
const steadySenders = 3

// sendThrough sends new events before, during and after a script that replaces the site's process.
// At most mayFail of them may fail, and each of the others must run once.
func (s *githubSite) sendThrough(t *testing.T, script string, mayFail int) {
	var responses sync.Map // by ID
	var succeeded atomic.Int64
	var senders sync.WaitGroup
	sending, stop := context.WithCancel(t.Context())
	defer senders.Wait()
	defer stop()
	for range steadySenders {
		senders.Go(func() {
			for sending.Err() == nil {
				id := s.newID()
				resp := s.send(t.Context(), githubPush(id, 0))
				responses.Store(id, resp)
				if resp.OK() {
					succeeded.Add(1)
				}
				time.Sleep(10 * time.Millisecond)
			}
		})
	}
	awaitSuccesses := func() {
		enough := succeeded.Load() + 2*steadySenders
		testenv.Eventually(t, "deliveries succeed", func() bool { return succeeded.Load() >= enough })
	}

	awaitSuccesses()
	mainPID := "systemctl show --property MainPID --value " + s.unit
	oldPID := strings.TrimSpace(s.Run(t, mainPID))
	s.Run(t, script)
	retryUntilSuccess(t, s.Machine, "test $("+mainPID+") != "+oldPID)
	s.waitReady(t)
	awaitSuccesses()
	stop()
	senders.Wait()

	runs := s.runs(t)
	failed := 0
	for id, value := range responses.Range {
		resp, n := value.(harness.Response), runs[id.(string)]
		if !resp.OK() {
			failed++
		}
		if n > 1 || resp.OK() && (n == 0 || resp.Result() != "fresh") {
			t.Errorf("%s got %v and ran %d times, want one run with a claim", id, resp, n)
		}
	}
	if failed > mayFail {
		t.Errorf("%d deliveries failed, want at most %d", failed, mayFail)
	}
}

// upgradeDuringHandler checks that the package reloads PHP-FPM only after a running handler has
// finished. The reload would kill it, because this PHP-FPM has no process_control_timeout.
func (s *githubSite) upgradeDuringHandler(t *testing.T) {
	response := make(chan harness.Response, 1)
	go func() { response <- s.send(t.Context(), githubPush("slow", 0)) }()
	retryUntilSuccess(t, s.Machine, "grep slow /home/forge/"+s.app+"/storage/pushes")
	s.Run(t, `reloads() { grep -c Reloading /var/log/php*-fpm.log; }
before=$(reloads)
dpkg -i oncegate_*.deb &
until systemctl show --property SubState `+s.unit+` | grep stop-sigterm; do sleep 0.1; done
sleep 1
touch /home/forge/`+s.app+`/storage/release
wait $!
until test $(reloads) -gt $before; do sleep 0.1; done`)
	if resp := <-response; !resp.OK() {
		t.Errorf("the delivery got %v, want 200", resp)
	}
	retryUntilSuccess(t, s.Machine, "oncegate healthcheck --site shop.example; oncegate healthcheck --site "+s.host)
}

// restartDuringHandler checks that deliveries do not wait behind a slow handler.
func (s *githubSite) restartDuringHandler(t *testing.T) {
	response := make(chan harness.Response, 1)
	go func() { response <- s.send(t.Context(), githubPush("slow", 0)) }()
	retryUntilSuccess(t, s.Machine, "grep slow /home/forge/shop/storage/pushes")
	s.Run(t, "systemctl restart --no-block oncegate")
	const stopping = "systemctl show --property SubState oncegate | grep stop-sigterm"
	retryUntilSuccess(t, s.Machine, stopping)
	for range 10 {
		if resp := s.send(t.Context(), githubPush(s.newID(), 0)); !resp.OK() {
			t.Errorf("a delivery got %v, want 200", resp)
		}
	}
	s.Run(t, stopping+"; touch /home/forge/shop/storage/release")
	if resp := <-response; !resp.OK() {
		t.Errorf("the slow delivery got %v, want 200", resp)
	}
	s.waitReady(t)
}

// outwaitSenders delays a start for longer than GitHub waits. The app alone would have run the
// deliveries that arrive meanwhile.
func (s *githubSite) outwaitSenders(t *testing.T) {
	const githubTimeout = 10 * time.Second
	var senders sync.WaitGroup
	defer senders.Wait()
	var ids []string
	sendAndGiveUp := func(id string, size int) {
		ids = append(ids, id)
		senders.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), githubTimeout)
			defer cancel()
			if resp := s.send(ctx, githubPush(id, size)); !errors.Is(resp.Err, context.DeadlineExceeded) {
				t.Errorf("%s got %v, want it to wait until the sender gives up", id, resp)
			}
		})
	}

	s.betweenProcesses(t, func() {
		for _, size := range []int{0, 1000 << 10} { // the site rejects more than 1 MiB
			sendAndGiveUp(s.newID(), size)
		}
		senders.Wait()
	})
	for _, id := range ids {
		retryUntilSuccess(t, s.Machine, `[[ $(oncegate events list --site shop.example --status done --limit 20 --json) == *'/`+id+`"'* ]]`)
		if n := s.runs(t)[id]; n != 1 {
			t.Errorf("%s ran %d times, want 1", id, n)
		}
	}
}

func (s *githubSite) isOpen(t *testing.T, address string) bool {
	return s.Run(t, "ss -Hlt src "+address) != ""
}

// betweenProcesses restarts oncegate, and calls f after the old process has ended and before the new one starts.
func (s *githubSite) betweenProcesses(t *testing.T, f func()) {
	s.Write(t, dropIn, "[Service]\nExecStartPre=+/bin/sh -c 'touch /run/delay; while test -e /run/delay; do sleep 0.1; done'\n")
	s.Run(t, "systemctl daemon-reload; systemctl restart --no-block oncegate")
	retryUntilSuccess(t, s.Machine, "test -e /run/delay")
	f()
	s.Run(t, "rm /run/delay")
	s.waitReady(t)
	s.Run(t, removeDropIn)
}

func (s *githubSite) inspectPortsBetweenProcesses(t *testing.T) {
	s.betweenProcesses(t, func() {
		for address, want := range map[string]bool{publicAddress: true, adminAddress: true, healthAddress: false} {
			if got := s.isOpen(t, address); got != want {
				t.Errorf("%s is open: %v, want %v", address, got, want)
			}
		}
	})
}

// abandonObservedDelivery checks a route that usually cancels a delivery when its sender leaves.
func (s *githubSite) abandonObservedDelivery(t *testing.T) {
	s.Run(t, "sed -i 's/mode: enforce/mode: observe/' /etc/oncegate/oncegate.yaml")
	id := s.newID()
	s.betweenProcesses(t, func() {
		ctx, giveUp := context.WithCancel(t.Context())
		var sender sync.WaitGroup
		sender.Go(func() { s.send(ctx, githubPush(id, 0)) })
		retryUntilSuccess(t, s.Machine, "ss -Ht state established src "+publicAddress+" | grep '^[1-9]'") // unread data
		giveUp()
		sender.Wait()
		retryUntilSuccess(t, s.Machine, "ss -Ht state close-wait src "+publicAddress+" | grep .")
	})
	retryUntilSuccess(t, s.Machine, "grep -x "+id+" /home/forge/shop/storage/pushes")
	if resp := s.send(t.Context(), githubPush(s.newID(), 0)); resp.Result() != "observed" {
		t.Errorf("a delivery got %v, want it to be observed", resp)
	}
}

// wantBadGateway checks that a delivery fails, instead of waiting until the sender or nginx gives up.
func (s *githubSite) wantBadGateway(t *testing.T) {
	t.Helper()
	if resp := s.send(t.Context(), githubPush(s.newID(), 0)); resp.Status != http.StatusBadGateway {
		t.Errorf("a delivery got %v, want nginx's 502", resp)
	}
}

// failToStart breaks each step of a start in turn.
func (s *githubSite) failToStart(t *testing.T) {
	for _, c := range []struct {
		name, damage, repair string
		keepsPorts           bool
	}{
		{
			name:   "an invalid configuration",
			damage: "echo 'nonsense: true' >> /etc/oncegate/oncegate.yaml",
			repair: "sed -i /^nonsense/d /etc/oncegate/oncegate.yaml",
		},
		{
			name:   "a missing credential",
			damage: `printf '[Service]\nLoadCredential=missing:/etc/missing\n' > ` + dropIn + "; systemctl daemon-reload",
			repair: removeDropIn,
		},
		{
			name:       "an unknown flag",
			damage:     `printf '[Service]\nExecStart=\nExecStart=/usr/bin/oncegate serve --nonsense\n' > ` + dropIn + "; systemctl daemon-reload",
			repair:     removeDropIn,
			keepsPorts: true,
		},
		{
			name:       "a health port that is in use",
			damage:     `printf '[Service]\nEnvironment=ONCEGATE_HEALTH=127.0.0.1:80\n' > ` + dropIn + "; systemctl daemon-reload",
			repair:     removeDropIn,
			keepsPorts: true,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			defer s.waitReady(t)
			defer s.Run(t, c.repair+"; systemctl restart oncegate")
			s.Run(t, c.damage+"; systemctl restart oncegate || true")
			s.wantBadGateway(t)
			// curl exits with 28 after a timeout.
			s.Run(t, "status=0; curl --max-time 60 http://"+publicAddress+"/ || status=$?; test $status != 0 -a $status != 28")
			if c.keepsPorts && !s.isOpen(t, adminAddress) {
				t.Error("the admin port is free for other users")
			}
		})
	}
}

// changeListen moves the public listener to another port, and then between two addresses on one port.
func (s *githubSite) changeListen(t *testing.T) {
	previous := publicAddress
	for _, address := range []string{"127.0.0.1:9100", "*:9179", publicAddress} {
		s.Run(t, `sed -i 's/^listen:.*/listen: "`+strings.TrimPrefix(address, "*")+`"/' /etc/oncegate/oncegate.yaml; systemctl restart oncegate`)
		s.waitReady(t)
		open := s.Run(t, "ss -Hltn")
		if !strings.Contains(open, address) || strings.Contains(open, previous) {
			t.Errorf("listen changed from %s to %s, but the open ports are:\n%s", previous, address, open)
		}
		previous = address
	}
}

// wantPortsClosedBy checks that script closes all three of the site's ports.
func (s *githubSite) wantPortsClosedBy(t *testing.T, script string) {
	t.Helper()
	addresses := strings.Fields(s.Run(t, `ss -Hltnp | grep "pid=$(systemctl show --property MainPID --value `+s.unit+`)," | awk '{print $4}'`))
	if len(addresses) != 3 {
		t.Fatalf("%s listens on %q, want three addresses", s.unit, addresses)
	}
	s.Run(t, script)
	for _, address := range addresses {
		if s.isOpen(t, address) {
			t.Errorf("%s is still open after %s", address, script)
		}
	}
}
