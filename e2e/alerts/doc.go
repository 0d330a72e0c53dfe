// Package alerts tests the Prometheus rules and the Grafana dashboard. It checks that their
// queries are valid and use real metrics, that alerts fire when they should, and that each
// alert has a section in docs/guides/runbook.md.
package alerts
