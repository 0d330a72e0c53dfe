package cluster

func (s *site) url() string { return "http://" + s.host }

func (s *site) adminURL() string { return "http://admin." + s.host }

func (s *site) serviceAddress(name string) string {
	return s.run("kubectl get service " + name + " -o jsonpath={.spec.clusterIP}")
}

// checkPublic is the operator's check of the routing.
const checkPublic = "outside oncegate doctor --only-public"

// awaitRouting waits until Traefik sends the webhooks to the sidecar.
func (s *site) awaitRouting() {
	s.t.Helper()
	s.await(checkPublic, "\n0 errors")
}

// awaitNoRouting waits until Traefik sends the webhooks to the app.
func (s *site) awaitNoRouting() {
	s.t.Helper()
	s.await(checkPublic, "not from oncegate")
}

// awaitSite waits until Traefik serves the app's pages.
func (s *site) awaitSite() {
	s.t.Helper()
	s.await("kubectl exec tools -- load -url="+s.url()+" /visitor", "https://"+s.host+"/cart")
}

// pages describes what a visitor gets from a few pages: their statuses, redirects and links, and
// the visitor's address. If only webhooks are routed, it includes the web server's peer address.
func (s *site) pages() string {
	s.t.Helper()
	paths := "/visitor /away"
	if !s.replacesNginx {
		paths += " /folder /missing.php"
	}
	if !s.wholeSite {
		paths += " /peer"
	}
	return s.run("kubectl exec tools -- load -url=" + s.url() + " " + paths)
}

func (s *site) wantPages(when, want string) {
	s.t.Helper()
	if got := s.pages(); got != want {
		s.t.Errorf("pages %s:\n%swant:\n%s", when, got, want)
	}
}
