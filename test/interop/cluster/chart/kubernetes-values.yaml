fullnameOverride: muster
image:
  tag: latest
auth:
  existingSecretsKey: muster-secrets-key
  rbac:
    create: false
  client: &tls
    secureTransport: true
    enableAuthentication: true
    existingSecret: muster-client-tls
    certFilename: tls.crt
    certKeyFilename: tls.key
  peer:
    <<: *tls
    existingSecret: muster-peer-tls
podAntiAffinityPreset: hard
persistence:
  size: 10Gi
metrics:
  enabled: true
