// Workloads for the loader. A workload creates the requests of the clients and checks the responses.
#pragma once

#include <cstdint>
#include <memory>
#include <random>
#include <string>
#include <string_view>
#include <vector>

namespace regent::bench {

struct WorkloadOptions {
  // put                        puts a random key
  // range, range-serializable  reads a random key
  // txn-update                 updates a key like Kubernetes does
  // count                      counts all keys
  // page                       lists all keys in pages of page_limit; 0: in one response
  // stream                     the same with RangeStream
  // insert                     puts one key after the other, and does not end
  // fill                       puts every key once, then ends
  // compact                    compacts everything except the newest revision (physically), then ends
  std::string name;
  std::string prefix = "/registry/bench/";
  uint64_t keys = 100'000;
  uint64_t first_key = 0;  // insert and fill begin with this number
  bool scattered = false;  // keys are hashes of their numbers; a few of them collide
  size_t value_bytes = 256;
  int64_t page_limit = 500;
  uint64_t seed = 1;
  size_t clients = 1;
};

struct Request {
  const char* path = nullptr;
  std::string message;
  bool streaming = false;  // the response consists of several messages
};

class Workload {
 public:
  virtual ~Workload() = default;

  // Returns the client's next request. If its path is null, the client is finished.
  virtual Request Next(size_t client) = 0;

  // Checks the response to the client's last request; it is empty after a streaming request. Returns false if the
  // response is wrong, which counts as an error.
  virtual bool Accept(size_t client, std::string_view reply) = 0;

  // Checks one message of the response to a streaming request.
  virtual bool AcceptPart(size_t, std::string_view) { return false; }

  virtual size_t clients() const = 0;

  // The total number of requests; 0: unlimited.
  virtual uint64_t operations() const { return 0; }

  // The number of operations per request: 1, unless a request combines several.
  virtual uint64_t units() const { return 1; }
};

// Returns null if there is no workload with this name.
std::unique_ptr<Workload> MakeWorkload(const WorkloadOptions& options);

// The key with the given number: the prefix and ten digits.
std::string KeyOf(const WorkloadOptions& options, uint64_t number);

// Generates text like that of a Kubernetes object. Half of it is the same in all values and half is unique, so that
// compression is as effective as with real data.
std::string RealisticValue(std::mt19937_64& random, size_t size_bytes);

}  // namespace regent::bench
