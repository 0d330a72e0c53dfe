// Package cluster tests the sidecar on a real Kubernetes node. Run it with "make long SUITE=cluster".
//
// Each test site is a Laravel app with two replicas and PostgreSQL, in its own namespace at
// the "restricted" Pod Security level. The tests change the sites with kubectl and Helm while
// they receive traffic through Traefik, and compare the results with a site that has no sidecar.
//
//	run         the entry point, which uses images.sh and node.sh
//	node/       files for the node's root file system
//	shop/       files for the app's image
//	load/       the traffic generator
//	testdata/   the manifests of a site
package cluster
