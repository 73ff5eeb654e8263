# From 1 to 15. Three pods vote; the others are standbys.
replicas: 3

# The image of deploy/image/build.
image: docker.io/library/regent:0.2.0
# Any image with curl and the commands of BusyBox, including flock.
keeperImage: docker.io/curlimages/curl:8.16.0

storage:
  size: 8Gi
  # Empty: the cluster's default.
  className: ""

# A Secret with ca.crt, tls.crt and tls.key for the client port. Clients need a certificate from this CA. If it is empty,
# the chart generates one, and the Secret RELEASE-client for clients.
tlsSecret: ""

# Further flags of the server, as keys of its configuration file.
settings:
  watch-progress-notify-interval: 5000000000

resources:
  requests:
    cpu: 100m
    memory: 256Mi

clusterDomain: cluster.local
nodeSelector: {}
tolerations: []
