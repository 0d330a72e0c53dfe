package setup

import (
	"strings"
	"testing"
)

func TestCopyHidesTheServerNameFromCertbot(t *testing.T) {
	_, output := newFixture(t, mainSite+toPHP+"}").plan(t, "current", Options{})
	wantTexts(t, output, `+    "server_name" shop.example;`)
}

// nginx reports the second of two equal directives.
func TestCopyHasItsOwnSettingsAfterTheSiteIncludes(t *testing.T) {
	f := newFixture(t, "limit_req_zone $binary_remote_addr zone=all:1m rate=9r/s; "+mainSite+"include panel/*; "+toPHP+"}")
	_, output := f.plan(t, "current", Options{})
	_, afterInclude, _ := strings.Cut(output, "+    include panel/*;")
	wantTexts(t, afterInclude, "+    real_ip_header ", "+    fastcgi_read_timeout ", "+    limit_req_status ")
}
