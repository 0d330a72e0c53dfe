package webhooks

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"oncegate/e2e/harness"
	"oncegate/internal/testenv"
)

// A consumerSite is a Kafka cluster, an app and a store that several versions use in turn.
type consumerSite struct {
	t        *testing.T
	broker   string
	app      string
	stateDir string
	runs     atomic.Int64
}

func newConsumerSite(t *testing.T) *consumerSite {
	t.Parallel()
	broker, err := kfake.NewCluster(kfake.Ports(testenv.Port(t)), kfake.SeedTopics(1, "paid", "refunded"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(broker.Close)
	s := &consumerSite{t: t, broker: broker.ListenAddrs()[0], stateDir: testenv.DataDir(t)}
	app := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/enrol" {
			s.runs.Add(1)
		}
	}))
	t.Cleanup(app.Close)
	s.app = app.URL
	return s
}

func (s *consumerSite) publish(topic, id string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.broker))
	if err != nil {
		s.t.Fatal(err)
	}
	defer client.Close()
	record := &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, `{"id":%q}`, id)}
	if err := client.ProduceSync(s.t.Context(), record).FirstErr(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *consumerSite) start(release *harness.Binary, topic, group, settings string) *harness.Gate {
	queues := fmt.Sprintf("queues: {enrol: {kafka: {brokers: %q, topic: %s, group: %s}, path: /enrol, key: {json: /id}, %s}}", s.broker, topic, group, settings)
	return release.Serve(s.t, harness.Config{Command: "consume", Upstream: s.app, StateDir: s.stateDir, Routes: " {}", Top: queues})
}

// wantToConsume runs a release until it has finished a new event.
func (s *consumerSite) wantToConsume(release *harness.Binary, topic, group, settings string) {
	s.t.Helper()
	before := s.runs.Load()
	s.publish(topic, fmt.Sprint(before))
	g := s.start(release, topic, group, settings)
	testenv.Eventually(s.t, "the new event is done", func() bool { return g.Metric(s.t, "oncegate_queue_messages_total", "outcome=done") > 0 })
	g.Stop(s.t)
	if got := s.runs.Load() - before; got != 1 {
		s.t.Errorf("the handler ran %d times, want only the new event", got)
	}
}

// wantToWait runs a release until it advises a scope.
func (s *consumerSite) wantToWait(release *harness.Binary, topic, group, scope string) {
	s.t.Helper()
	before := s.runs.Load()
	g := s.start(release, topic, group, "")
	advised := func() bool { return g.Log("if this is a rename, set `scope: "+scope+"`") != nil }
	testenv.Eventually(s.t, "the queue waits or runs", func() bool { return advised() || s.runs.Load() > before })
	g.Stop(s.t)
	if got := s.runs.Load() - before; got != 0 {
		s.t.Fatalf("the handler ran %d times, want the queue to wait", got)
	}
}

// TestUpgradeKeepsRenameGuard checks that each version notices a rename from what the other has stored.
func TestUpgradeKeepsRenameGuard(t *testing.T) {
	if *upgradeFrom == "" {
		t.Skip(`"make long SUITE=upgrade" runs this test`)
	}
	old := earlierBinary(t)
	for name, releases := range map[string][2]*harness.Binary{"upgrade": {old, &binary}, "downgrade": {&binary, old}} {
		t.Run(name+" with a renamed group", func(t *testing.T) {
			s := newConsumerSite(t)
			s.wantToConsume(releases[0], "paid", "shop", "")
			s.wantToWait(releases[1], "paid", "renamed", "kafka/paid/shop")
			s.wantToConsume(releases[1], "paid", "renamed", "scope: kafka/paid/shop")
		})
	}
	t.Run("upgrade with another topic", func(t *testing.T) {
		s := newConsumerSite(t)
		s.wantToConsume(old, "paid", "shop", "")
		s.wantToWait(&binary, "refunded", "shop", "kafka/paid/shop")
		s.wantToConsume(&binary, "refunded", "shop", "scope: kafka/refunded/shop")
	})
	t.Run("an unchanged queue never waits", func(t *testing.T) {
		s := newConsumerSite(t)
		for _, release := range []*harness.Binary{old, &binary, old, &binary} {
			s.wantToConsume(release, "paid", "shop", "")
		}
	})
	t.Run("two topics under one name do not wait", func(t *testing.T) {
		s := newConsumerSite(t)
		for _, release := range []*harness.Binary{old, &binary, old} {
			s.wantToConsume(release, "paid", "shop", "")
			s.wantToConsume(release, "refunded", "shop", "")
		}
	})
}
