// Package inject adds the sidecar to Kubernetes manifests, and routes webhooks to it.
//
// Unlike a kustomize patch, it sees all manifests together. It adds the sidecar to the chosen
// workloads, gives each of their Services a twin that targets the sidecar, and opens the
// sidecar's port in NetworkPolicies. It then finds the Ingress paths and HTTPRoute rules that
// send webhooks to the app, and adds narrower ones that send them to the twin.
//
// No request may gain or lose access to the app, or reach another backend than before. If
// that is not certain, [Run] returns an error that tells the user what to add by hand. [Check]
// applies the same rules to manifests whose routing the user has written.
//
// It edits YAML nodes so that scalars keep their original spelling. This matters because
// Kubernetes uses YAML 1.1, which interprets values such as 0644 and "on" differently.
package inject

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"oncegate/config"
)

// Options configures [Run].
type Options struct {
	Image string
	// File and Config are the name and the text of oncegate.yaml.
	File, Config string
	// Workloads names the workloads that get the sidecar, in addition to those with the
	// label "oncegate: sidecar".
	Workloads []string
	// AppPort is the port in the pod that the app's Service targets, or 0 for that of upstream.
	AppPort int
	// PodsOnly prepares everything, but routes no traffic to the sidecar.
	PodsOnly bool
	// PodsReady means that the running pods already have the sidecar.
	PodsReady bool
	// WholeSite redirects the app's Services instead of changing Ingresses and HTTPRoutes.
	WholeSite bool
	// PHPContainers names the containers that get the agent, in pods that have several.
	PHPContainers []string
	// Skip lists the resources that the user adapts by hand, each as KIND/NAME.
	Skip []string
}

// A Report describes the result of [Run] or [Check] to the user. Each entry is one line.
type Report struct {
	// Checked names the workloads that [Check] has checked.
	Checked  []string
	Changes  []string
	Warnings []string
	// Notes state what Run cannot check, and what to do next.
	Notes []string
}

// An editor holds the state of one call of Run or Check.
type editor struct {
	Options
	*stream
	config *config.Config
	chosen []*manifest // the workloads that get the sidecar
	report Report
	// checking is true in Check. The user has then written the rules that reach the sidecar.
	checking bool
	finished map[step]bool
}

// Run reads YAML manifests from in, changes them and writes them to out. If they cannot be
// changed safely, it returns an error and writes nothing. Running it on its own output
// changes nothing more.
func Run(in io.Reader, out io.Writer, o Options) (_ Report, err error) {
	e := &editor{Options: o, finished: map[step]bool{}}
	if e.config, err = e.loadConfig(nil); err != nil {
		return Report{}, err
	}
	if e.stream, err = readStream(in); err != nil {
		return Report{}, err
	}
	if err := e.edit(); err != nil {
		return Report{}, err
	}
	return e.report, e.write(out)
}

func (e *editor) edit() (err error) {
	if e.chosen, err = e.chooseWorkloads(); err != nil {
		return err
	}
	if err := e.checkSkipped(); err != nil {
		return err
	}
	// Only an earlier run leaves this annotation. A sidecar from kustomize may not be deployed yet.
	isNew := func(m *manifest) bool { return m.Spec.Template.Metadata.Annotations[configAnnotation] == "" }
	secondPass := e.PodsReady || !slices.ContainsFunc(e.chosen, isNew)
	for _, m := range e.chosen {
		if err := e.addSidecar(m); err != nil {
			return fmt.Errorf("%s: %w", m, err)
		}
	}
	if err := e.checkAppPort(); err != nil {
		return err
	}
	e.advise()
	if err := e.openPolicies(); err != nil {
		return err
	}
	if err := e.routeTraffic(); err != nil {
		return err
	}
	switch {
	case e.PodsOnly:
		e.note("--pods-only routes no traffic to the sidecar; after the rollout, replace it with --pods-ready")
	case !secondPass:
		return e.checkOnePass()
	}
	return nil
}

func (e *editor) routeTraffic() error {
	if e.WholeSite {
		return e.routeWholeSite()
	}
	if err := e.addWebhookServices(); err != nil {
		return err
	}
	if e.PodsOnly {
		return nil
	}
	return e.routeWebhooks()
}

// skips reports whether the user adapts m by hand.
func (e *editor) skips(m *manifest) bool {
	return slices.ContainsFunc(e.Skip, func(name string) bool { return strings.EqualFold(name, m.String()) })
}

// skipsRouting reports whether the user adapts a resource that may route webhooks.
func (e *editor) skipsRouting() bool {
	return slices.ContainsFunc(slices.Concat(e.manifests, e.others), func(m *manifest) bool { return e.skips(m) && !m.isPolicy() })
}

func (e *editor) checkSkipped() error {
	all := slices.Concat(e.manifests, e.others)
	for _, name := range e.Skip {
		i := slices.IndexFunc(all, func(m *manifest) bool { return strings.EqualFold(name, m.String()) })
		if i < 0 {
			return fmt.Errorf("--skip names %s, which is not in the input; write it as KIND/NAME, such as Ingress/shop", name)
		}
		if all[i].isWorkload() || all[i].Kind == "Service" {
			return fmt.Errorf("--skip names %s, but it applies only to routing resources and policies", name)
		}
		e.note("%s was neither checked nor changed, because of --skip", all[i])
	}
	return nil
}

func (e *editor) changed(format string, args ...any) { addLine(&e.report.Changes, format, args...) }
func (e *editor) warn(format string, args ...any)    { addLine(&e.report.Warnings, format, args...) }
func (e *editor) note(format string, args ...any)    { addLine(&e.report.Notes, format, args...) }

func addLine(lines *[]string, format string, args ...any) {
	if line := fmt.Sprintf(format, args...); !slices.Contains(*lines, line) {
		*lines = append(*lines, line)
	}
}
