#include "tests/bench/nodes_load.h"

#include <algorithm>
#include <charconv>
#include <optional>

#include "tests/bench/process_usage.h"
#include "tests/bench/requests.h"
#include "tests/bench/workload.h"

namespace regent::bench {
namespace {

using api::BytesTag;
using api::VarintTag;

constexpr double kNodes = 130'000;
constexpr double kPodsPerSecond = 1000;
constexpr uint64_t kWritesOfPod = 6;
constexpr size_t kResources = 200;
constexpr size_t kPutsPerTxn = 64;
constexpr nanoseconds kTimeout = std::chrono::seconds(60);
constexpr nanoseconds kBehindMax = std::chrono::seconds(1);

size_t ShareOf(double count, double share) { return std::max<size_t>(1, static_cast<size_t>(count * share)); }

}  // namespace

// An API server has a connection for Leases, one for pods, and one for the quiet resources.
NodesLoad::NodesLoad(const NodesOptions& options)
    : options_(options),
      random_(options.seed),
      connections_(options.endpoint, 3 * kApiServers),
      compaction_(options.compact_every),
      resources_{Resource{.number = 0,
                          .value_bytes = 500,
                          .period = std::chrono::seconds(10),
                          .objects = std::vector<Object>(ShareOf(kNodes, options.share))},
                 Resource{.number = 1,
                          .is_pod = true,
                          .value_bytes = 2048,
                          .period = std::chrono::seconds(1),
                          .objects = std::vector<Object>(ShareOf(kPodsPerSecond * kWritesOfPod, options.share))}} {}

std::string NodesLoad::PrefixOf(size_t resource) const {
  return "/registry/resource-" + std::to_string(resource) + "/" + std::to_string(options_.seed) + "/";
}

std::string NodesLoad::KeyOf(const Resource& resource, size_t number) const {
  const uint64_t generation = resource.is_pod ? resource.objects[number].writes / kWritesOfPod : 0;
  return PrefixOf(resource.number) + std::to_string(generation) + "-" + std::to_string(number);
}

H2Connection& NodesLoad::ConnectionOf(size_t resource, size_t api_server) {
  return connections_.at(resource * kApiServers + api_server);
}

Clock::time_point NodesLoad::NextDue(const Resource& resource) const {
  const double periods = static_cast<double>(resource.sent) / static_cast<double>(resource.objects.size());
  return start_ + Seconds(periods * SecondsIn(resource.period));
}

bool NodesLoad::Run() {
  for (Resource& resource : resources_) CreateObjects(resource);
  CreateWatches();
  start_ = connections_.now();
  RunUntil(start_ + Seconds(options_.warmup_seconds));
  measured_from_ = connections_.now();
  const double server_before = UsageOfAll(options_.server_pids).cpu_seconds, own_before = OwnCpuSeconds();
  RunUntil(measured_from_ + Seconds(options_.seconds));
  const double elapsed = std::max(SecondsIn(connections_.now() - measured_from_), 1e-3);
  server_cores_ = (UsageOfAll(options_.server_pids).cpu_seconds - server_before) / elapsed;
  own_cores_ = (OwnCpuSeconds() - own_before) / elapsed;
  AwaitAll();
  if (compaction_.failed()) Fail("a compaction failed");
  return error_.empty();
}

// Pods begin at all stages of their lives.
void NodesLoad::CreateObjects(Resource& resource) {
  for (size_t next = 0; next < resource.objects.size() && error_.empty();) {
    std::string txn;
    std::vector<Object*> created;
    for (; next < resource.objects.size() && created.size() < kPutsPerTxn; ++next) {
      Object& object = resource.objects[next];
      object.writes = resource.is_pod ? next % kWritesOfPod : 1;
      if (object.writes == 0) continue;
      std::string put;
      api::AppendMessage(put, 2, EncodePut(KeyOf(resource, next), RealisticValue(random_, resource.value_bytes)));
      api::AppendMessage(txn, 2, put);
      created.push_back(&object);
    }
    ++awaited_;
    connections_.at(0).Call(kTxnPath, txn, [this, created](const Reply& reply) {
      --awaited_;
      if (reply.grpc_status != 0) return Fail("creating objects: " + reply.grpc_message);
      for (Object* object : created) object->revision = HeaderRevision(reply.message);
    });
    AwaitAll();
  }
}

// After a linearizable read, a member has applied the creation of the objects.
void NodesLoad::CreateWatches() {
  for (size_t api_server = 0; api_server < kApiServers; ++api_server) {
    ++awaited_;
    ConnectionOf(0, api_server).Call(kRangePath, EncodeRange({.key = "any"}), [this](const Reply&) { --awaited_; });
    AwaitAll();
    Watch(api_server, 0, 1);
    Watch(api_server, 1, 2);
    Watch(api_server, 2, kResources);
  }
  AwaitAll();
}

void NodesLoad::Watch(size_t api_server, size_t first_resource, size_t end_resource) {
  const auto on_message = [this, api_server, first_resource](std::string_view message) {
    api::WireReader reader(message);
    while (const std::optional<api::WireField> field = reader.Next()) {
      if (field->tag == VarintTag(3) && field->boolean()) --awaited_;
      if (field->tag == VarintTag(4) && field->boolean()) Fail("a watch was cancelled");
      if (field->tag != BytesTag(11)) continue;
      if (first_resource >= resources_.size()) return Fail("an event of a quiet resource");
      OnEvent(api_server, resources_[first_resource], field->bytes);
    }
  };
  H2Connection& connection = ConnectionOf(first_resource, api_server);
  H2Connection::Stream* const stream = connection.Open(
      kWatchPath, on_message, [this](const Reply& reply) { Fail("a watch stream ended: " + reply.grpc_message); });
  if (stream == nullptr) return Fail("a connection broke");
  for (size_t resource = first_resource; resource < end_resource; ++resource, ++awaited_) {
    const std::string key = PrefixOf(resource);
    connection.Send(stream, EncodeWatchCreate({.key = key, .range_end = PrefixEnd(key), .prev_kv = true}));
  }
}

void NodesLoad::RunUntil(Clock::time_point end) {
  while (connections_.now() < end && error_.empty() && !overloaded_) {
    const Clock::time_point now = connections_.now();
    if (now >= measured_from_) compaction_.StartIfDue(ConnectionOf(2, 0), now);
    for (Resource& resource : resources_) {
      while (NextDue(resource) <= now && !overloaded_) Write(resource);
    }
    connections_.Flush();
    const Clock::time_point next = std::min(NextDue(resources_[0]), NextDue(resources_[1]));
    connections_.Wait(std::max<nanoseconds>(next - Clock::now(), nanoseconds(0)));
  }
}

void NodesLoad::Write(Resource& resource) {
  const Clock::time_point due = NextDue(resource);
  const size_t number = resource.sent % resource.objects.size();
  Object& object = resource.objects[number];
  overloaded_ = !object.answered || connections_.now() - due > kBehindMax;
  if (overloaded_) return;
  const bool deletes = resource.is_pod && object.writes % kWritesOfPod == kWritesOfPod - 1;
  const std::string txn =
      EncodeGuardedWrite(KeyOf(resource, number), object.revision,
                         deletes ? std::nullopt : std::optional(RealisticValue(random_, resource.value_bytes)));
  ++object.writes;
  object.answered = false;
  object.dues.push_back(due);
  awaited_ += 1 + kApiServers;
  const auto on_reply = [this, &object, due, deletes](const Reply& reply) {
    --awaited_;
    if (reply.grpc_status != 0) return Fail("a write failed: " + reply.grpc_message);
    if (!FieldOf(reply.message, VarintTag(2)).boolean()) return Fail("an object has an unexpected revision");
    object.answered = true;
    object.revision = deletes ? 0 : HeaderRevision(reply.message);
    if (due >= measured_from_) writes_.Record(connections_.now() - due);
  };
  ConnectionOf(resource.number, resource.sent++ % kApiServers).Call(kTxnPath, txn, on_reply);
}

void NodesLoad::OnEvent(size_t api_server, Resource& resource, std::string_view event) {
  const std::string_view key_value = FieldOf(event, BytesTag(2)).bytes;
  const std::string_view key = FieldOf(key_value, BytesTag(1)).bytes;
  const std::string_view digits = key.substr(key.rfind('-') + 1);
  size_t number = SIZE_MAX;
  std::from_chars(digits.data(), digits.data() + digits.size(), number);
  if (number >= resource.objects.size()) return Fail("an event of an unknown key");
  Object& object = resource.objects[number];
  if (object.events[api_server] == object.dues.size()) return Fail("an event that nobody caused");
  const bool creates = FieldOf(key_value, VarintTag(4)).int64() == 1;
  if (!creates && FieldOf(event, BytesTag(3)).bytes.empty()) return Fail("an event without its previous value");
  --awaited_;
  const Clock::time_point due = object.dues[object.events[api_server]++];
  if (due >= measured_from_) events_.Record(connections_.now() - due);
}

void NodesLoad::AwaitAll() {
  const Clock::time_point give_up = Clock::now() + kTimeout;
  while ((awaited_ > 0 || compaction_.running()) && error_.empty()) {
    if (connections_.now() > give_up) return Fail(std::to_string(awaited_) + " responses and events are missing");
    connections_.Flush();
    connections_.Wait(std::chrono::milliseconds(100));
  }
}

void NodesLoad::Fail(const std::string& what) {
  if (error_.empty()) error_ = what;
}

void NodesLoad::Report(JsonObject& to) const {
  to.Add("share", options_.share);
  to.Add("overloaded", overloaded_ ? 1 : 0);
  to.Add("writes_us", writes_);
  to.Add("events_us", events_);
  to.Add("server_cores", server_cores_);
  to.Add("loader_cores", own_cores_);
  to.Add("errors", error_.empty() ? 0 : 1);
  if (!error_.empty()) to.Add("first_error", error_);
}

}  // namespace regent::bench
