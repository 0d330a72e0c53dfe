//go:build integration

package main

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"oncegate/internal/testenv"
)

// Debian has no Traefik, so only the suite "urls" uses the recipes in this file.

const composeGuide = "../../docs/guides/compose.md"

// find returns the first group of an expression in a file.
func (s *cdnSite) find(file, expression string) string {
	found := regexp.MustCompile(expression).FindStringSubmatch(s.read(file))
	if found == nil {
		s.t.Fatalf("nothing in %s matches %s", file, expression)
	}
	return found[1]
}

// label returns an option of the router whose name ends with suffix, as Compose passes it to Traefik.
func (s *cdnSite) label(suffix, option string) string {
	value := s.find("../../deploy/compose/traefik.yaml", `- traefik\.http\.routers\.\S*`+suffix+`\.`+option+`=(.*)`)
	return strings.ReplaceAll(value, "$$", "$")
}

// traefikRouter returns a file for Traefik's file provider, with a router and its service.
func traefikRouter(name, rule, address, options string) string {
	return fmt.Sprintf(`http:
  routers: {%[1]s: {rule: '%[2]s', service: %[1]s, %[4]s}}
  services: {%[1]s: {loadBalancer: {servers: [{url: "http://%[3]s"}]}}}
`, name, rule, address, options)
}

const shopRule = "Host(`shop.example`)"

func traefikWithLabels(s *cdnSite) (alone, protected string) {
	return s.behindTraefik(traefikRouter("hooks", s.label("-hooks", "rule"), s.gate.url, ""))
}

func traefikWithFile(s *cdnSite) (alone, protected string) {
	file := s.find(composeGuide, "(?s)```yaml\n(http:\n.*?)```")
	return s.behindTraefik(strings.Replace(file, "shop-oncegate-1:8080", s.gate.url, 1))
}

// behindTraefik adds oncegate's router to the app's. It lets the app's router win any request that
// both match, as it does while oncegate's container is stopped.
func (s *cdnSite) behindTraefik(hooks string) (alone, protected string) {
	s.upstream = "http://" + s.address
	alone = s.traefik(traefikRouter("shop", shopRule, s.address, ""))
	return alone, s.traefik(hooks, traefikRouter("shop", s.label("shop", "rule"), s.address, "priority: 1000"))
}

// traefikWithRestrictedPath follows the guide for a site that has a second router for /admin.
func traefikWithRestrictedPath(s *cdnSite) (alone, protected string) {
	s.upstream = "http://" + s.address
	admin := traefikRouter("admin", shopRule+" && PathPrefix(`/admin`)", s.address, "middlewares: [staff]") +
		"  middlewares: {staff: {ipAllowList: {sourceRange: [" + providerAddress + "]}}}\n"
	hooks := traefikRouter("hooks", s.label("-hooks", "rule")+s.find(composeGuide, "``(&& .*?`\\))``"), s.gate.url, "")
	shop := traefikRouter("shop", s.label("shop", "rule"), s.address, "priority: "+s.label("shop", "priority"))
	return s.traefik(admin, traefikRouter("shop", shopRule, s.address, "")), s.traefik(admin, hooks, shop)
}

// traefik starts a server with the given files for its file provider, and returns its address.
func (s *cdnSite) traefik(files ...string) string {
	s.rules = ""
	dir := testenv.Dir(s.t)
	for i, text := range files {
		s.write(fmt.Sprintf("%s/%d.yaml", dir, i), text)
	}
	address := fmt.Sprint("127.0.0.1:", testenv.Port(s.t))
	testenv.Run(s.t, testenv.Command{
		Name: "traefik", Path: "traefik", Dir: dir, Env: []string{"HOME=" + dir},
		Args: []string{"--global.checkNewVersion=false", "--entrypoints.web.address=" + address, "--providers.file.directory=" + dir},
		// Traefik listens before it has read its routers.
		Ready: func() error {
			request, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, "http://"+address, nil)
			s.must(err)
			request.Host = "shop.example"
			response, err := http.DefaultClient.Do(request)
			if err != nil {
				return err
			}
			defer response.Body.Close()
			if response.StatusCode != http.StatusOK {
				return fmt.Errorf("the home page has status %d", response.StatusCode)
			}
			return nil
		},
	})
	return address
}
