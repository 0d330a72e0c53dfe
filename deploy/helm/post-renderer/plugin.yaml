# Helm 4 requires post-renderers to be plugins. This plugin runs oncegate from the PATH.
apiVersion: v1
type: postrenderer/v1
name: oncegate
version: 0.1.0
runtime: subprocess
runtimeConfig:
  platformCommand:
  - command: oncegate
