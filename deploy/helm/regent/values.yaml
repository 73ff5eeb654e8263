# From 1 to 15. Three pods vote; the others are standbys.
replicas: 3

# The image of deploy/image/build.
image: docker.io/library/regent:0.4.0
# Any image with curl and the commands of BusyBox, including flock.
keeperImage: docker.io/curlimages/curl:8.16.0
# For a private registry, as in a pod: [{name: registry}].
imagePullSecrets: []

storage:
  size: 8Gi
  # Empty: the cluster's default.
  className: ""

# A Secret with ca.crt, tls.crt and tls.key for the client port. Clients need a certificate from this CA. If it is empty,
# the chart generates one, and the Secret RELEASE-client for clients. "helm template" needs this value.
tlsSecret: ""

archive:
  # A Secret whose key site.archive is the output of "regent archive prepare". The cluster archives to its bucket.
  # A new cluster serves no client if that archive already has data, unless it restores that data.
  secret: ""
  # A new cluster begins with the data of that archive. It has no effect on a cluster that exists.
  restore: false
  # Further flags of "regent restore", such as [--time=2026-01-02T03:04:05Z]. Without them, it restores the newest state.
  restoreFlags: []

# Further flags of the server, without their dashes. A duration without a unit is in nanoseconds, except that
# auto-compaction-retention counts hours. Only Regent's own flags take days (scrub-interval: 7d) and sizes with units (memory-bytes: 1GiB).
settings:
  watch-progress-notify-interval: 5s

# Of the server. It sizes its caches and queues for the memory limit or, without one, for the request. It sizes its
# threads for the CPU limit or, without one, for the machine, but starts only one thread for connections per 32 MiB.
resources:
  requests:
    cpu: 100m
    memory: 256Mi
# Of the two other containers. A ResourceQuota needs them, for example {requests: {cpu: 10m, memory: 16Mi}}.
keeperResources: {}

clusterDomain: cluster.local
nodeSelector: {}
tolerations: []
