// Package helm_test keeps the named templates' copy of the patches up to date. It needs no Helm.
// e2e/cluster renders the templates, and compares their output with that of inject.
package helm_test

import (
	"flag"
	"os"
	"strings"
	"testing"

	"oncegate/deploy/k8s"
)

var update = flag.Bool("update", false, "regenerate the patches in _oncegate.tpl")

func TestTemplatesHaveTheCurrentPatches(t *testing.T) {
	const (
		file   = "example/templates/_oncegate.tpl"
		marker = "{{/* The rest is generated from deploy/k8s by: go test ./deploy/helm -update */}}\n"
	)
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	handwritten, got, _ := strings.Cut(string(text), marker)
	define := func(name, text string) string {
		return `{{- define "` + name + `" }}` + "\n" + text + "{{ end }}\n"
	}
	want := define("oncegate.sidecarPatch", k8s.SidecarPatch) + define("oncegate.agentPatch", k8s.AgentPatch)
	if *update {
		if err := os.WriteFile(file, []byte(handwritten+marker+want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if got != want {
		t.Errorf("%s differs from the patches in deploy/k8s; run: go test ./deploy/helm -update", file)
	}
}
