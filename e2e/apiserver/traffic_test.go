package apiserver

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync"
	"testing"
	"time"
)

// A serviceWatcher repeatedly checks that a Service has at least one ready endpoint, and
// that each endpoint's port is declared by its pod and allowed by the network policies.
type serviceWatcher struct {
	api                *api
	namespace, service string

	stop   context.CancelFunc
	wg     sync.WaitGroup
	mu     sync.Mutex // guards the fields below
	checks int
	lost   []error
}

// watch starts a serviceWatcher.
func (c *cluster) watch(t *testing.T, namespace, service string) *serviceWatcher {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	w := &serviceWatcher{api: c.api(), namespace: namespace, service: service, stop: stop}
	t.Cleanup(func() { w.end() })
	w.wg.Go(func() {
		for ctx.Err() == nil {
			err := w.check(ctx)
			if ctx.Err() == nil {
				w.note(err)
			}
			time.Sleep(20 * time.Millisecond)
		}
	})
	return w
}

func (w *serviceWatcher) note(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.checks++
	if n := len(w.lost); err != nil && (n == 0 || w.lost[n-1].Error() != err.Error()) {
		w.lost = append(w.lost, err)
	}
}

// end stops the watcher and returns the number of checks and their errors.
func (w *serviceWatcher) end() (checks int, lost error) {
	w.stop()
	w.wg.Wait()
	return w.checks, errors.Join(w.lost...)
}

func (w *serviceWatcher) check(ctx context.Context) error {
	var to slices
	var running pods
	var closed policies
	in := "/namespaces/" + w.namespace
	err := errors.Join(
		w.api.get(ctx, "/apis/discovery.k8s.io/v1"+in+"/endpointslices?labelSelector=kubernetes.io/service-name="+w.service, &to),
		w.api.get(ctx, "/api/v1"+in+"/pods", &running),
		w.api.get(ctx, "/apis/networking.k8s.io/v1"+in+"/networkpolicies", &closed))
	if err != nil {
		return err
	}
	reached := 0
	for _, slice := range to.Items {
		for _, endpoint := range slice.Endpoints {
			p := running.at(endpoint.Addresses[0])
			if p == nil || !endpoint.Conditions.Ready {
				continue // the pod is gone or not ready
			}
			for _, port := range slice.Ports {
				if err := p.checkPort(port.Port, closed); err != nil {
					return err
				}
				reached++
			}
		}
	}
	if reached == 0 {
		return errors.New("the Service has no ready endpoints")
	}
	return nil
}

func (p pods) at(address string) *pod {
	for i := range p.Items {
		if p.Items[i].Status.PodIP == address {
			return &p.Items[i]
		}
	}
	return nil
}

// checkPort returns an error if the pod's port is unreachable.
func (p *pod) checkPort(port int, closed policies) error {
	listens := false
	for _, c := range append(p.Spec.InitContainers, p.Spec.Containers...) {
		for _, declared := range c.Ports {
			listens = listens || declared.ContainerPort == port
		}
	}
	if !listens {
		return fmt.Errorf("nothing listens on port %d of a pod", port)
	}
	selected, open := false, false
	for _, policy := range closed.Items {
		selects := true
		for name, value := range policy.Spec.PodSelector.MatchLabels {
			selects = selects && p.Metadata.Labels[name] == value
		}
		selected = selected || selects
		for _, rule := range policy.Spec.Ingress {
			for _, allowed := range rule.Ports {
				open = open || selects && allowed.Port == port
			}
		}
	}
	if selected && !open {
		return fmt.Errorf("a policy closes port %d of a pod", port)
	}
	return nil
}

// awaitStable waits until the endpoints have not changed for two seconds.
func (w *serviceWatcher) awaitStable(t *testing.T) {
	t.Helper()
	var last slices
	since := time.Now()
	for deadline := time.Now().Add(time.Minute); time.Since(since) < 2*time.Second; time.Sleep(100 * time.Millisecond) {
		var now slices
		if err := w.api.get(t.Context(), "/apis/discovery.k8s.io/v1/namespaces/"+w.namespace+"/endpointslices", &now); err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(now, last) {
			last, since = now, time.Now()
		}
		if time.Now().After(deadline) {
			t.Fatal("endpoints still change after a minute")
		}
	}
}
