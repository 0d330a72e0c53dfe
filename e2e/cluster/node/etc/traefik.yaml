global: {checkNewVersion: false, sendAnonymousUsage: false}
entryPoints:
  web:
    address: ":80"
    # The load generator sends the header of a load balancer that ends TLS.
    forwardedHeaders: {trustedIPs: [10.244.0.0/24]}
providers:
  kubernetesIngress: {}
  kubernetesGateway: {}
