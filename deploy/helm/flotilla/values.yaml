# Brokers. Their ids are 1, 2, 3, …, and their pods RELEASE-1, RELEASE-2, RELEASE-3, …
# Before you make it less: deploy/kubernetes/README.md#fewer-brokers.
replicas: 3

# So many of them keep the metadata when the cluster forms. Afterwards it is changed with `flotilla controller`.
controllers: 3

# Built by deploy/Dockerfile; nobody publishes it. Push it to a registry that the cluster reaches.
image: flotilla
imagePullPolicy: IfNotPresent

# Settings of the brokers (docs/operations.md#configuration), as text: `log.retention.ms: 3d`. A change restarts the brokers one by one.
# What is marked live there can also be set without a restart, with `flotilla config set cluster`.
config: {}

storage:
  # Of each broker.
  size: 100Gi
  # Empty: the cluster's default class.
  className: ""

# `small`: for a laptop's cluster of one node (kind, minikube). Each broker asks for a quarter of a core and 512 MiB, whatever `resources` says.
# `standard`: what `resources` says.
size: standard

# A broker is one event loop: more than one core and a half does nothing for it. What it takes: docs/operations.md#sizing.
resources:
  requests:
    cpu: "1"
    memory: 1Gi
  limits:
    memory: 2Gi

# Where brokers can't be spread evenly, since a node is full, one waits until it can be (DoNotSchedule) or starts elsewhere (ScheduleAnyway).
# Nodes that brokers may not use don't count, and on a single node there is nothing to spread.
spread:
  zones: ScheduleAnyway
  hosts: DoNotSchedule

# Before a broker is stopped, the cluster shall be healthy; it is waited for so many seconds, and then stopped all the same.
waitForHealthSeconds: 60
# What a clean stop may take after that (shutdown.timeout.ms).
shutdownSeconds: 10

# More of the pods' spec: affinity, imagePullSecrets, nodeSelector, priorityClassName, serviceAccountName, tolerations.
pod: {}

# TLS, logins by SCRAM, and ACLs that deny by default, on every listener: deploy/kubernetes/README.md#tls-logins-and-acls.
security:
  enabled: false
  # The Secret made from the folder `secret` of `flotilla security init --kubernetes NAMESPACE`. Empty: RELEASE-security.
  secret: ""
  # Another Secret for tls.crt, tls.key and ca.crt, such as one of cert-manager. Empty: they are in `secret`.
  tlsSecret: ""
  # Who may do everything. The chart adds User:flotilla-pod, as whom the command line in a pod logs in.
  superUsers: ["User:admin"]

# For clients outside of the Kubernetes cluster: a load balancer for each broker, on port 9102. `{id}` stands for the broker's id.
external:
  # What each is reached by: `flotilla-{id}.example.com`. Empty: nobody comes from outside.
  host: ""
  # Of the services, by which you make the load balancers private (a must without `security.enabled`) and register their names.
  annotations: {}

# For the Prometheus operator, where it is there.
prometheus:
  # What to scrape (ServiceMonitor).
  monitor: false
  interval: 15s
  # With `security.enabled`: the Secret with `username` and `password` of a user who may describe the cluster. Empty: RELEASE-prometheus.
  secret: ""
  # deploy/observability/alerts.yml (PrometheusRule).
  alerts: false
  # Labels that your Prometheus selects both by.
  labels: {}
