# Sends all of the site's traffic through the sidecar, and blocks direct access to the app. Copy
# this directory, and change the name "shop" and the ports to your own. On a live site, apply
# `sidecar` with `pods`, then `service`, and then `policy`.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
components: [pods, service, policy]
