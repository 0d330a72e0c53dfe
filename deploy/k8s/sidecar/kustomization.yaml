# Adds the sidecar, routes the Service through it, and blocks direct access to the app. On a
# live site, apply the three components one at a time instead, because the changed Service
# does not reach pods that lack the sidecar.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components: [pods, ../service, ../policy]
