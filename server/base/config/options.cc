#include "server/base/config/options.h"

#include <algorithm>
#include <array>
#include <cctype>

namespace regent::server {
namespace {

using Support = Option::Support;
constexpr auto kActive = Support::kActive;
constexpr auto kNotActive = Support::kNotActive;
constexpr auto kRefused = Support::kRefused;

constexpr std::string_view kMember = "Member";
constexpr std::string_view kClustering = "Clustering";
constexpr std::string_view kHealing = "Self-healing";
constexpr std::string_view kKubernetes = "Kubernetes";
constexpr std::string_view kSecurity = "Security";
constexpr std::string_view kAuthentication = "Auth";
constexpr std::string_view kMonitoring = "Profiling and Monitoring";
constexpr std::string_view kLogging = "Logging";
constexpr std::string_view kTracing = "Distributed tracing";
constexpr std::string_view kFeatures = "Features";
constexpr std::string_view kUnsafe = "Unsafe feature";
constexpr std::string_view kOther = "Other";

constexpr Unread kText{};
constexpr Unread kOff{Form::kSwitch, "false"};
constexpr Unread kOn{Form::kSwitch, "true"};
constexpr Unread Unsigned(std::string_view by_default) { return {Form::kUnsigned, by_default}; }
constexpr Unread Time(std::string_view by_default) { return {Form::kDuration, by_default}; }

constexpr std::string_view kNoDiscovery = "cluster discovery is not implemented yet";
constexpr std::string_view kNothingDiscovered = "cluster discovery is not implemented yet";
constexpr std::string_view kOwnLimits = "connections between members have fixed timeouts";
constexpr std::string_view kOtherStore = "data is stored in RocksDB, not in bbolt";
constexpr std::string_view kOtherLog =
    "log segments are deleted automatically once the store has flushed their entries";

constexpr auto kTable = std::to_array<Option>({
    {"name", kMember, kActive, &Settings::name, "Human-readable member name."},
    {"data-dir", kMember, kActive, &Settings::data_dir,
     "Directory for the log and the store; \"<name>.etcd\" in the working directory if empty."},
    {"wal-dir", kMember, kActive, &Settings::wal_dir,
     "Separate directory for the log; inside --data-dir if empty. It can be on a disk of its own."},
    {"snapshot-count", kMember, kActive, &Settings::snapshot_count,
     "Flush the store after this many entries; checked every five seconds. A flush lets the log be truncated and "
     "shortens the replay after a restart. The store is also flushed when its write buffer is full and after one "
     "minute; with the default value or 0, only then."},
    {"heartbeat-interval", kMember, kActive, &Settings::heartbeat_interval,
     "Heartbeat interval in milliseconds; the leader sends heartbeats to all members."},
    {"election-timeout", kMember, kActive, &Settings::election_timeout,
     "Election timeout in milliseconds; after this time without a leader, a member starts an election, and on a quiet "
     "network sooner. At least five "
     "heartbeat intervals, at most 50000."},
    {"initial-election-tick-advance", kMember, kNotActive, kOn,
     "Shorten the wait before the first election after a start.",
     "a single member becomes the leader at once, several members wait for --election-timeout"},
    {"listen-peer-urls", kMember, kActive, &Settings::listen_peer_urls,
     "URLs to listen on for other members; comma-separated."},
    {"listen-client-urls", kMember, kActive, &Settings::listen_client_urls,
     "URLs to listen on for clients; comma-separated http://IP:PORT, https://IP:PORT or unix://PATH. gRPC and HTTP/1.1 "
     "share a port."},
    {"listen-client-http-urls", kMember, kActive, &Settings::listen_client_http_urls,
     "URLs to listen on for HTTP/1.1 clients only; comma-separated. --listen-client-urls then serves gRPC only."},
    {"control-socket", kMember, kActive, &Settings::control_socket,
     "Path of the socket for Regent's commands; control.sock in the data directory if empty. Only Regent has this "
     "flag. "
     "The commands also read it from ETCD_CONTROL_SOCKET."},
    {"max-snapshots", kMember, kNotActive, Unsigned("5"), "Maximum number of snapshot files to keep.", kOtherLog},
    {"max-wals", kMember, kNotActive, Unsigned("5"), "Maximum number of log files to keep.", kOtherLog},
    {"memory-mlock", kMember, kNotActive, kOff, "Lock etcd's memory pages in RAM.",
     "the store's cache bounds its memory use; disable swap instead"},
    {"backend-bbolt-freelist-type", kMember, kNotActive, Unread{Form::kText, "map"},
     "Data structure of bbolt's list of free pages.", kOtherStore},
    {"backend-batch-interval", kMember, kNotActive, Time("0s"), "Maximum time before bbolt commits a batch.",
     kOtherStore},
    {"backend-batch-limit", kMember, kNotActive, Unread{Form::kSigned, "0"},
     "Maximum number of operations in a bbolt batch.", kOtherStore},
    {"quota-backend-bytes", kMember, kActive, &Settings::quota_backend_bytes,
     "Storage quota in bytes, by default 2 GiB; when keys, values and their history exceed it, the NOSPACE alarm is "
     "raised. 0 means the default, which grows with the disks while healing is on. A negative value disables the "
     "quota."},
    {"backup-dir", kMember, kActive, &Settings::backup_dir,
     "Directory for automatic backups; it must exist. The member creates a directory with its name there. Only Regent "
     "has the --backup flags."},
    {"backup-interval", kMember, kActive, &Settings::backup_interval,
     "Time between two backups; 0 means that only \"regent backup\" makes them."},
    {"backup-keep", kMember, kActive, &Settings::backup_keep, "Number of backups to keep; 0 means all."},
    {"max-txn-ops", kMember, kActive, &Settings::max_txn_ops, "Maximum operations in a transaction."},
    {"max-request-bytes", kMember, kActive, &Settings::max_request_bytes,
     "Maximum size of a request in bytes; at most 134217728 (128 MiB)."},
    {"cpus", kMember, kActive, &Settings::cpus,
     "Number of CPUs for which the threads are sized; this does not limit the use of CPU time. 0 means the CPUs that "
     "the affinity mask and the quota of the cgroup allow."},
    {"memory-bytes", kMember, kActive, &Settings::memory_bytes,
     "Memory to stay within, such as 1GiB; at least 128MiB. 0 means the least of 1 GiB, the limit of the cgroup and "
     "half of the machine's memory."},
    {"response-memory-bytes", kMember, kActive, &Settings::response_memory_bytes,
     "Memory for unread responses; watch events count, too. At least 16MiB. 0 means an eighth of "
     "--memory-bytes, up to 128 MiB."},
    {"max-concurrent-streams", kMember, kActive, &Settings::max_concurrent_streams,
     "Maximum streams per connection; each request or watch stream in progress is one. The limit is 32768 if the value "
     "is 0 or larger than that."},
    {"grpc-keepalive-min-time", kMember, kActive, &Settings::grpc_keepalive_min_time,
     "Minimum interval between a client's pings; the server disconnects a client that pings more often."},
    {"grpc-keepalive-interval", kMember, kActive, &Settings::grpc_keepalive_interval,
     "Interval between the server's pings; only idle connections are pinged. 0 disables the pings."},
    {"grpc-keepalive-timeout", kMember, kActive, &Settings::grpc_keepalive_timeout,
     "Time to wait for the response to a ping; the server then closes the connection."},
    {"socket-reuse-port", kMember, kActive, &Settings::socket_reuse_port,
     "Set SO_REUSEPORT on listeners; several processes can then share a port."},
    {"socket-reuse-address", kMember, kActive, &Settings::socket_reuse_address,
     "Set SO_REUSEADDR on listeners. Regent always sets it, whatever the value."},
    {"enable-grpc-gateway", kMember, kActive, &Settings::enable_grpc_gateway, "Serve the JSON API under /v3/."},
    {"raft-read-timeout", kMember, kNotActive, Time("5s"), "Timeout of reads from a connection to another member.",
     kOwnLimits},
    {"raft-write-timeout", kMember, kNotActive, Time("5s"), "Timeout of writes to a connection to another member.",
     kOwnLimits},
    {"feature-gates", kMember, kActive, &Settings::feature_gates,
     "Experimental features of etcd; comma-separated NAME=true|false pairs."},

    {"initial-advertise-peer-urls", kClustering, kActive, &Settings::initial_advertise_peer_urls,
     "Peer URLs to advertise in a new cluster; comma-separated. The member ID is derived from them."},
    {"initial-cluster", kClustering, kActive, &Settings::initial_cluster,
     "Initial members as NAME=URL,NAME=URL; ignored once the member has data."},
    {"initial-cluster-state", kClustering, kActive, &Settings::initial_cluster_state,
     "Create (new) or join (existing) a cluster; ignored once the member has data.", "", "new,existing"},
    {"initial-cluster-token", kClustering, kActive, &Settings::initial_cluster_token,
     "Distinguishes clusters with the same URLs; the cluster ID and the member IDs depend on it."},
    {"advertise-client-urls", kClustering, kActive, &Settings::advertise_client_urls,
     "Client URLs to advertise; comma-separated. Clients and other members receive them. Required if "
     "--listen-client-urls is set."},
    {"discovery-token", kClustering, kRefused, kText, "Token that identifies the cluster at the discovery service.",
     kNoDiscovery},
    {"discovery-endpoints", kClustering, kRefused, kText, "Comma-separated endpoints of the discovery service.",
     kNoDiscovery},
    {"discovery-dial-timeout", kClustering, kNotActive, Time("2s"), "Timeout for connecting to the discovery service.",
     kNothingDiscovered},
    {"discovery-request-timeout", kClustering, kNotActive, Time("5s"), "Timeout of a request to the discovery service.",
     kNothingDiscovered},
    {"discovery-keepalive-time", kClustering, kNotActive, Time("2s"),
     "Interval between pings to the discovery service.", kNothingDiscovered},
    {"discovery-keepalive-timeout", kClustering, kNotActive, Time("6s"),
     "Time to wait for the response to such a ping.", kNothingDiscovered},
    {"discovery-insecure-transport", kClustering, kNotActive, kOn, "Connect to the discovery service without TLS.",
     kNothingDiscovered},
    {"discovery-insecure-skip-tls-verify", kClustering, kNotActive, kOff,
     "Do not verify the certificate of the discovery service.", kNothingDiscovered},
    {"discovery-cert", kClustering, kNotActive, kText, "Client certificate file for the discovery service.",
     kNothingDiscovered},
    {"discovery-key", kClustering, kNotActive, kText, "Client key file for the discovery service.", kNothingDiscovered},
    {"discovery-cacert", kClustering, kNotActive, kText, "File of trusted CA certificates for the discovery service.",
     kNothingDiscovered},
    {"discovery-user", kClustering, kNotActive, kText, "User name for the discovery service.", kNothingDiscovered},
    {"discovery-password", kClustering, kNotActive, kText, "Password for the discovery service.", kNothingDiscovered},
    {"discovery-fallback", kClustering, kNotActive, Unread{Form::kText, "exit"},
     "Action to take when discovery fails: \"exit\" or \"proxy\".", kNothingDiscovered, "exit,proxy"},
    {"discovery-srv", kClustering, kActive, &Settings::discovery_srv,
     "DNS domain that lists the initial members; instead of --initial-cluster. Its SRV records are "
     "_etcd-server-ssl._tcp "
     "for https and _etcd-server._tcp for http. Ignored once the member has data."},
    {"discovery-srv-name", kClustering, kActive, &Settings::discovery_srv_name, "Suffix of the SRV service name."},
    {"strict-reconfig-check", kClustering, kActive, &Settings::strict_reconfig_check,
     "Protect the quorum. Membership changes that endanger it are refused."},
    {"pre-vote", kClustering, kActive, &Settings::pre_vote,
     "Start an election only if it can succeed; the member asks the others first, so that it does not depose a healthy "
     "leader when it rejoins."},
    {"auto-compaction-mode", kClustering, kActive, &Settings::auto_compaction_mode,
     "Compact by age (periodic) or by revision; this also sets the unit of --auto-compaction-retention."},
    {"auto-compaction-retention", kClustering, kActive, &Settings::auto_compaction_retention,
     "History that compaction keeps, by default all; 5m, 10h or 10 (hours) in periodic mode, a number of revisions in "
     "revision mode. 0 disables automatic compaction."},
    {"v2-deprecation", kClustering, kNotActive, Unread{Form::kText, ""}, "Phase of the removal of etcd's v2 store.",
     "Regent has no v2 store", "write-only,write-only-skip-check,write-only-drop-data,gone"},

    {"self-healing", kHealing, kActive, &Settings::self_healing,
     "Let the cluster replace lost voters by itself. Only Regent has the flags of this group. They change defaults: "
     "the "
     "name is the host name, members use https on port 2380 and know each other by their keys, clients use the socket "
     "client/client.sock in the data directory, and http://127.0.0.1:2381 serves metrics and the status page. "
     "The data directory remembers this flag until it is given as false."},
    {"join", kHealing, kActive, &Settings::join,
     "Join the cluster of ADDRESS/TOKEN; \"regent token\" prints it. @FILE reads it from a file, or names a cluster "
     "file from \"regent prepare\". Ignored once the "
     "member has data. Implies --self-healing."},
    {"zone", kHealing, kActive, &Settings::zone,
     "Failure domain of this machine; for example, a data center. By default, the zone of the Kubernetes node with the "
     "member's name. Voters are spread over the zones."},
    {"address", kHealing, kActive, &Settings::address,
     "Address at which the other nodes reach this one; an IP address of this machine, or the name of a network card. "
     "By default, and while the machine lacks it, the node detects its address. Ignored if other flags name the "
     "addresses of the peer URLs."},
    {"client-socket", kHealing, kActive, &Settings::client_socket,
     "Path of the socket for clients; client/client.sock in the data directory if empty. Ignored with "
     "--listen-client-urls, unless they name it."},
    {"client-socket-group", kHealing, kActive, &Settings::client_socket_group,
     "Group that may use the socket for clients; a name or a number. If empty, only the server's user and root may."},
    {"client-socket-user", kHealing, kActive, &Settings::client_socket_user,
     "Further user of the socket for clients; a name or a number. The data directory stays private, so also "
     "set "
     "--client-socket, for example to /run/regent/client.sock."},
    {"member-file-dir", kHealing, kActive, &Settings::member_file_dir,
     "Directory for a second copy of the member file. It has this member's key and the addresses of the others, so a "
     "node whose data directory is lost joins its cluster again by itself. Each node needs its own, best on another "
     "disk."},
    {"local-announcements", kHealing, kActive, &Settings::local_announcements,
     "Find members whose addresses changed. While a member misses a leader or a spare, it broadcasts to the peer "
     "port (UDP) on the networks where it has met members, or on all if it has lost its address."},
    {"scrub-interval", kHealing, kActive, &Settings::scrub_interval,
     "Time between two scrubs. They read the log and the store of a self-healing node slowly to find damage; 0 means "
     "never. The first one runs within ten minutes of the start."},

    {"kubernetes-proxy-port", kKubernetes, kActive, &Settings::kubernetes_proxy_port,
     "Port of the proxy to a live API server; on 127.0.0.1, and 0 means no proxy. Only Regent has the flags of this "
     "group."},
    {"kubernetes-api-port", kKubernetes, kActive, &Settings::kubernetes_api_port,
     "Port of the API servers; the proxy connects to it."},
    {"kubernetes-min-api-servers", kKubernetes, kActive, &Settings::kubernetes_min_api_servers,
     "API servers that must be live; the status warns of fewer. Give 1 if the API servers advertise the same address, "
     "and 0 if "
     "they do not use the endpoint reconciler \"lease\"."},

    {"cert-file", kSecurity, kActive, &Settings::cert_file,
     "Server certificate file for clients (PEM). A renewed certificate is used from the next connection."},
    {"key-file", kSecurity, kActive, &Settings::key_file, "Key file of --cert-file (PEM)."},
    {"client-cert-auth", kSecurity, kActive, &Settings::client_cert_auth,
     "Require a valid certificate from clients; --trusted-ca-file implies it."},
    {"client-cert-file", kSecurity, kActive, &Settings::client_cert_file,
     "Client certificate file. etcd uses it to connect to itself. Regent does not need it and only checks that it can "
     "be read."},
    {"client-key-file", kSecurity, kActive, &Settings::client_key_file, "Key file of --client-cert-file."},
    {"client-crl-file", kSecurity, kActive, &Settings::client_crl_file,
     "File of revoked client certificates (DER); read again for every connection."},
    {"client-cert-allowed-hostname", kSecurity, kActive, &Settings::client_cert_allowed_hostname,
     "Host names that clients may have; comma-separated. A client certificate must be valid for one of them."},
    {"trusted-ca-file", kSecurity, kActive, &Settings::trusted_ca_file,
     "CA certificates to verify clients (PEM); the system's CA certificates if empty."},
    {"auto-tls", kSecurity, kActive, &Settings::auto_tls,
     "TLS for clients without authentication; the self-signed certificate is generated in fixtures/client of the data "
     "directory. Ignored if --cert-file is set."},
    {"peer-cert-file", kSecurity, kActive, &Settings::peer_cert_file,
     "Server certificate file for other members (PEM)."},
    {"peer-key-file", kSecurity, kActive, &Settings::peer_key_file, "Key file of --peer-cert-file (PEM)."},
    {"peer-client-cert-auth", kSecurity, kActive, &Settings::peer_client_cert_auth,
     "Require a valid certificate from other members; --peer-trusted-ca-file implies it."},
    {"peer-client-cert-file", kSecurity, kActive, &Settings::peer_client_cert_file,
     "Client certificate file for other members; used for connections to them. --peer-cert-file if empty."},
    {"peer-client-key-file", kSecurity, kActive, &Settings::peer_client_key_file,
     "Key file of --peer-client-cert-file."},
    {"peer-trusted-ca-file", kSecurity, kActive, &Settings::peer_trusted_ca_file,
     "CA certificates to verify other members (PEM); the system's CA certificates if empty."},
    {"peer-cert-allowed-cn", kSecurity, kActive, &Settings::peer_cert_allowed_cn,
     "Common names that members may have; comma-separated. The certificate of a connecting member must have one of "
     "them."},
    {"peer-cert-allowed-hostname", kSecurity, kActive, &Settings::peer_cert_allowed_hostname,
     "Host names that members may have; comma-separated. The certificate of a connecting member must be valid for one "
     "of them."},
    {"peer-auto-tls", kSecurity, kActive, &Settings::peer_auto_tls,
     "Automatic TLS between members. They recognize each other by their keys; the self-signed certificate is generated "
     "in "
     "fixtures/peer of the data directory. Ignored if --peer-cert-file is set."},
    {"self-signed-cert-validity", kSecurity, kActive, &Settings::self_signed_cert_validity,
     "Self-signed certificate's validity in years; 1 to 1000."},
    {"peer-crl-file", kSecurity, kActive, &Settings::peer_crl_file,
     "File of revoked member certificates (DER); read again for every connection."},
    {"peer-skip-client-san-verification", kSecurity, kActive, &Settings::peer_skip_client_san_verification,
     "Do not check the IP address of a member; otherwise it must match the certificate with which it connects."},
    {"cipher-suites", kSecurity, kActive, &Settings::cipher_suites,
     "Comma-separated cipher suites for TLS 1.2; those with ECDHE if empty, as in etcd."},
    {"tls-min-version", kSecurity, kActive, &Settings::tls_min_version, "Minimum TLS version: TLS1.2 or TLS1.3."},
    {"tls-max-version", kSecurity, kActive, &Settings::tls_max_version,
     "Maximum TLS version: TLS1.2 or TLS1.3; the latest if empty."},
    {"cors", kSecurity, kActive, &Settings::cors,
     "Origins that may send cross-origin requests; comma-separated. * allows all."},
    {"host-whitelist", kSecurity, kActive, &Settings::host_whitelist,
     "Host names accepted in HTTP requests; comma-separated. The Host header of a request without TLS must have one of "
     "them. * allows all."},

    {"auth-token", kAuthentication, kActive, &Settings::auth_token,
     "Type of tokens. \"simple\", or \"jwt\" with its options, for example "
     "jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE,ttl=10m."},
    {"bcrypt-cost", kAuthentication, kActive, &Settings::bcrypt_cost,
     "Cost of hashing a password; 4 to 31. Each step doubles the time of a login."},
    {"auth-token-ttl", kAuthentication, kActive, &Settings::auth_token_ttl,
     "Lifetime of a simple token in seconds. Each use restarts it."},

    {"enable-pprof", kMonitoring, kNotActive, kOff, "Serve Go runtime profiles over HTTP.",
     "Regent is not a Go program; profile it with perf"},
    {"metrics", kMonitoring, kActive, &Settings::metrics,
     "Level of detail: basic or extensive; extensive adds histograms of RPC latency, any other value means "
     "basic."},
    {"listen-metrics-urls", kMonitoring, kActive, &Settings::listen_metrics_urls,
     "More URLs for metrics and health checks; comma-separated. They serve /metrics, /health, /livez, /readyz and the "
     "status page."},

    {"logger", kLogging, kActive, &Settings::logger, "Logger type; only \"zap\" (structured log lines) is supported."},
    {"log-outputs", kLogging, kActive, &Settings::log_outputs,
     "Log to stderr, stdout or file paths; comma-separated. default and systemd/journal mean stderr."},
    {"log-level", kLogging, kActive, &Settings::log_level,
     "Minimum level of log lines; debug, info, warn, error, panic or fatal."},
    {"log-format", kLogging, kActive, &Settings::log_format,
     "Log format: json or console; if empty, short lines on a terminal and json everywhere else."},
    {"enable-log-rotation", kLogging, kActive, &Settings::enable_log_rotation,
     "Rotate the log file; requires exactly one file in --log-outputs."},
    {"log-rotation-config-json", kLogging, kActive, &Settings::log_rotation_config_json,
     "Log rotation settings as a JSON object; maxsize is in megabytes per file. maxage (days) and maxbackups (number) "
     "limit the rotated files to keep, 0 means no limit. localtime uses local time instead of UTC in their names, and "
     "compress compresses them with gzip."},
    {"warning-unary-request-duration", kLogging, kActive, &Settings::warning_unary_request_duration,
     "Warn about unary calls slower than this."},

    {"enable-distributed-tracing", kTracing, kNotActive, kOff, "Send OpenTelemetry traces to a collector.", kNoTracing},
    {"distributed-tracing-address", kTracing, kNotActive, Unread{Form::kText, "localhost:4317"},
     "Address of the collector.", kNoTracing},
    {"distributed-tracing-service-name", kTracing, kNotActive, Unread{Form::kText, "etcd"}, "Service name in traces.",
     kNoTracing},
    {"distributed-tracing-instance-id", kTracing, kNotActive, kText, "Instance ID in traces.", kNoTracing},
    {"distributed-tracing-sampling-rate", kTracing, kNotActive, Unread{Form::kSigned, "0"},
     "Number of traces to sample per million.", kNoTracing},

    {"corrupt-check-time", kFeatures, kActive, &Settings::corrupt_check_time,
     "Interval between comparisons of all members; 0 means never, or daily with healing on. A comparison reads all "
     "data on every member. If the "
     "data of a member differs, the CORRUPT alarm stops all writes."},
    {"compact-hash-check-time", kFeatures, kActive, &Settings::compact_hash_check_time,
     "Interval of checks for a new compaction; after one, the members compare their data. Requires the feature gate "
     "CompactHashCheck."},
    {"compaction-batch-limit", kFeatures, kActive, &Settings::compaction_batch_limit,
     "Maximum revisions per step of a compaction; 0 means 256."},
    {"compaction-sleep-interval", kFeatures, kActive, &Settings::compaction_sleep_interval,
     "Minimum pause between compaction steps; 0 means 1ms."},
    {"watch-progress-notify-interval", kFeatures, kActive, &Settings::watch_progress_notify_interval,
     "Interval between progress notifications; they are sent on idle watches that requested them. 0 means ten "
     "minutes."},
    {"warning-apply-duration", kFeatures, kActive, &Settings::warning_apply_duration,
     "Warn about applies slower than this."},
    {"bootstrap-defrag-threshold-megabytes", kFeatures, kNotActive, Unsigned("0"),
     "Disk space in megabytes that a defragmentation at startup must free to be worth running.",
     "the store reclaims disk space automatically"},
    {"max-learners", kFeatures, kActive, &Settings::max_learners,
     "Maximum number of learners in the cluster. If the cluster heals itself, the limit is 15 members instead."},
    {"downgrade-check-time", kFeatures, kNotActive, Time("5s"), "Interval between checks of the status of a downgrade.",
     "a downgrade takes effect at once"},
    {"snapshot-catchup-entries", kFeatures, kActive, &Settings::snapshot_catchup_entries,
     "Log entries to keep for slow followers; a follower that needs older entries receives a snapshot. No entries are "
     "kept in a single-member cluster or while the log exceeds 1 GiB. 0 means the default."},

    {"force-new-cluster", kUnsafe, kActive, &Settings::force_new_cluster,
     "Recover from a permanent loss of quorum; creates a new single-member cluster from this member's data. All other "
     "members and learners are removed for good. After the start, remove the flag and restart the server."},
    {"unsafe-no-fsync", kUnsafe, kActive, &Settings::unsafe_no_fsync,
     "For tests only: do not wait for the disk; a power failure can lose acknowledged writes."},
    {"config-file", kOther, kActive, &Settings::config_file,
     "Path of a YAML or JSON configuration file. Its keys are flag names, and etcd's durations are in nanoseconds; all "
     "other flags and environment variables are ignored."},
    {"version", kOther, kActive, &Settings::version, "Print the version and exit."},
});

}  // namespace

std::span<const Option> Options() { return kTable; }

const Option* FindOption(std::string_view name) {
  const auto found = std::find_if(kTable.begin(), kTable.end(), [&](const Option& o) { return o.name == name; });
  return found == kTable.end() ? nullptr : &*found;
}

bool IsSwitch(const Option& option) {
  const auto* unread = std::get_if<Unread>(&option.target);
  return (unread != nullptr && unread->form == Form::kSwitch) ||
         std::holds_alternative<bool Settings::*>(option.target);
}

bool HasOwnUnits(const Option& option) {
  return option.name == "backup-interval" || option.name == "scrub-interval" || option.name.ends_with("memory-bytes");
}

std::string EnvironmentName(std::string_view name) {
  std::string variable = "ETCD_";
  for (const char c : name) {
    variable += c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  }
  return variable;
}

}  // namespace regent::server
