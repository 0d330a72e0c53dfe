apiVersion: v2
name: oncegate
type: library
version: 0.1.0
description: Adds oncegate to a chart's pods as a native sidecar; see docs/guides/helm.md.
kubeVersion: ">=1.29.0-0"
