# Security, with each value that changes what is rendered for it.
security:
  enabled: true
  tlsSecret: flotilla-tls
  superUsers: ["User:admin", "User:CN=ops,O=shop"]
external:
  host: flotilla-{id}.example.com
  annotations:
    external-dns.alpha.kubernetes.io/hostname: flotilla-{id}.example.com
prometheus:
  monitor: true
