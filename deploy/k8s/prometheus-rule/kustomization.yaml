# Adds the alerts as a PrometheusRule for the Prometheus operator. They cover every oncegate that
# a Prometheus scrapes, so add them once, with any label that its ruleSelector requires.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
- prometheus-rule.yaml
