# How the server's configuration file spells each flag. tests/distro/chart_values.py checks this against the program.

# The flags whose values are not strings.
durations:
  [backend-batch-interval, backup-interval, compact-hash-check-time, compaction-sleep-interval, corrupt-check-time,
   downgrade-check-time, grpc-keepalive-interval, grpc-keepalive-min-time, grpc-keepalive-timeout, scrub-interval,
   warning-apply-duration, warning-unary-request-duration, watch-progress-notify-interval]
numbers:
  [auth-token-ttl, backend-batch-limit, backup-keep, bcrypt-cost, bootstrap-defrag-threshold-megabytes,
   compaction-batch-limit, distributed-tracing-sampling-rate, election-timeout, heartbeat-interval, max-concurrent-streams,
   max-learners, max-request-bytes, max-snapshots, max-txn-ops, max-wals, memory-bytes, quota-backend-bytes,
   response-memory-bytes, self-signed-cert-validity, snapshot-catchup-entries, snapshot-count]
switches:
  [auto-tls, client-cert-auth, enable-distributed-tracing, enable-grpc-gateway, enable-log-rotation, enable-pprof,
   force-new-cluster, initial-election-tick-advance, local-announcements, memory-mlock, peer-auto-tls, peer-client-cert-auth,
   peer-skip-client-san-verification, pre-vote, self-healing, socket-reuse-address, socket-reuse-port, strict-reconfig-check,
   unsafe-no-fsync]
lists:
  [cipher-suites, client-cert-allowed-hostname, log-outputs, peer-cert-allowed-cn, peer-cert-allowed-hostname]

# The flags that are keys of a section.
sections:
  cert-file: [client-transport-security, cert-file]
  key-file: [client-transport-security, key-file]
  client-cert-file: [client-transport-security, client-cert-file]
  client-key-file: [client-transport-security, client-key-file]
  client-cert-auth: [client-transport-security, client-cert-auth]
  trusted-ca-file: [client-transport-security, trusted-ca-file]
  auto-tls: [client-transport-security, auto-tls]
  client-cert-allowed-hostname: [client-transport-security, allowed-hostname]
  peer-cert-file: [peer-transport-security, cert-file]
  peer-key-file: [peer-transport-security, key-file]
  peer-client-cert-file: [peer-transport-security, client-cert-file]
  peer-client-key-file: [peer-transport-security, client-key-file]
  peer-client-cert-auth: [peer-transport-security, client-cert-auth]
  peer-trusted-ca-file: [peer-transport-security, trusted-ca-file]
  peer-auto-tls: [peer-transport-security, auto-tls]
  peer-cert-allowed-hostname: [peer-transport-security, allowed-hostname]
  peer-cert-allowed-cn: [peer-transport-security, allowed-cn]
  peer-skip-client-san-verification: [peer-transport-security, skip-client-san-verification]
  socket-reuse-port: [socket-options, reuse-port]
  socket-reuse-address: [socket-options, reuse-address]

# The file has no key for these. Ignoring them would admit revoked certificates.
impossible: [client-crl-file, peer-crl-file]

# keeper.sh chooses these for each pod.
ofKeeper: [name, initial-advertise-peer-urls, advertise-client-urls]
