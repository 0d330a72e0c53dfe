# The values of one environment, after both steps of adding the sidecar.
oncegate:
  enabled: true
  routeWebhooks: true
  env:
    ONCEGATE_NAMESPACE: shop-production
    ONCEGATE_PUBLIC_URL: https://shop.example
