// Package apiserver tests deploy/k8s and the Kubernetes and Helm guides against a real
// control plane: etcd, kube-apiserver and kube-controller-manager, at the versions in
// kubernetes.mod. There is no scheduler or kubelet. The tests assign pods to a fake node and
// mark them ready.
//
// Building Kubernetes takes several minutes, so only `make apiserver` runs these tests.
package apiserver
