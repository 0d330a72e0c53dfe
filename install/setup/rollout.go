package setup

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"oncegate/admin/doctor"
	"oncegate/internal/sleep"
	"oncegate/proxy/probe"
)

const pingTimeout = 5 * time.Second

// OtherReplicas pings the public URL, and returns the IDs of the replicas that responded, except
// those of this server's sites.
func (p *Plan) OtherReplicas(ctx context.Context) []string {
	found := probe.FindServers(ctx, probe.NewClient(pingTimeout), p.publicOrigin()).Replicas
	if found == nil {
		return nil
	}
	for _, site := range append([]record{p.record}, p.others...) {
		own := probe.FindServers(ctx, probe.NewClient(pingTimeout), "http://"+site.Listen).Replicas
		found = slices.DeleteFunc(found, func(id string) bool { return slices.Contains(own, id) })
	}
	return found
}

func (p *Plan) publicOrigin() string {
	return p.Config.PublicURL.Scheme + "://" + p.Config.PublicURL.Host
}

// checkRollout returns a finding if this server is set up, and the public URL also leads to a server
// without oncegate. Probes would then fail, whether or not this server is correct.
func (p *Plan) checkRollout(ctx context.Context) doctor.Report {
	own := probe.FindServers(ctx, probe.NewClient(pingTimeout), "http://"+p.Config.Listen).Replicas
	isMixed := func() bool {
		public := probe.FindServers(ctx, probe.NewClient(pingTimeout), p.publicOrigin())
		if !public.Plain || len(own) != 1 {
			return false
		}
		// A deployment may take each server out of the load balancer while it changes that server.
		return slices.Contains(public.Replicas, own[0]) || p.hasStoreFile() && p.nginxReaches(ctx, own[0])
	}
	// Check twice, because nginx's old workers look like a server without oncegate.
	if !isMixed() || !sleep.For(ctx, 2*time.Second) || !isMixed() {
		return nil
	}
	finding := doctor.Finding{
		What: "public", Where: p.publicOrigin(), Verdict: doctor.Warning,
		Found:  "this server is set up, but the URL leads to a server without oncegate",
		Advice: "run the same command on the other servers; the last one checks every webhook's URL",
	}
	if p.Config.Store.IsFile() {
		finding.Verdict = doctor.Error
		finding.Advice = "servers cannot share SQLite, so run init with --store here, and then on the others; see docs/guides/several-servers.md"
	}
	return doctor.Report{finding}
}

// nginxReaches reports whether a ping that is sent straight to this server's nginx reaches the
// replica with the given ID.
func (p *Plan) nginxReaches(ctx context.Context, replica string) bool {
	for _, listen := range p.site.public()[0].Block.Named("listen") {
		address := localAddress(listen.Arg(0))
		client := probe.NewClient(pingTimeout)
		client.Transport = &http.Transport{
			DisableKeepAlives: true,
			// A ping contains no secret, and behind a load balancer the certificate may be self-signed.
			TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
			DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
				return (&net.Dialer{}).DialContext(ctx, network, address)
			},
		}
		scheme := "http://"
		if slices.Contains(listen.Args, "ssl") {
			scheme = "https://"
		}
		if found := probe.FindServers(ctx, client, scheme+p.Config.PublicURL.Host); !found.Plain && slices.Contains(found.Replicas, replica) {
			return true
		}
	}
	return false
}

// localAddress returns the address at which this server reaches the socket of a listen directive.
func localAddress(listen string) string {
	host, port, err := net.SplitHostPort(listen)
	switch {
	case err != nil && strings.Trim(listen, "0123456789") == "":
		return "127.0.0.1:" + listen
	case err != nil:
		return listen + ":80"
	case host == "*":
		return "127.0.0.1:" + port
	}
	return listen // Go dials 0.0.0.0 and :: as this host
}
