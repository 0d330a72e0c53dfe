# An API on PHP-FPM with no web server in its pod. The ingress connects with FastCGI.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- deployment.yaml
- service.yaml
