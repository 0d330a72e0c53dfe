package notify

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"oncegate/admin/health"
	"oncegate/config"
)

func TestStoppedServerIsNamedIfItsStoreCanBeShared(t *testing.T) {
	for kind, want := range map[string]string{
		"postgres": `"server":"` + hostName() + `","subject":"[oncegate shop] oncegate is not running (on ` + hostName() + `)"`,
		"sqlite":   `"site":"shop","subject":"[oncegate shop] oncegate is not running"`,
	} {
		url, received := webServer(t, http.StatusOK)
		c := &config.Config{Namespace: "shop", Store: config.Store{Kind: kind}, StateDir: t.TempDir(), Notify: []config.Channel{channel(t, url)}}
		if err := External(t.Context(), c, health.Evaluate(&health.Facts{Config: c, Unread: true})); err != nil {
			t.Fatal(err)
		}
		wantReceived(t, received, want)
	}
}

func TestServerThatCannotReachTheStoreIsNamed(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.replicas = c.replicas[:1]
		r := c.replicas[0]
		r.Update(c.t.Context(), r.config, &health.Report{Servers: []string{"web1", "web2"}})
		c.run(time.Minute, outage)
		if want := []string{isOutage + " (on " + hostName() + ")"}; !slices.Equal(c.subjects, want) {
			c.t.Errorf("got the subjects %q, want %q", c.subjects, want)
		}
	})
}
