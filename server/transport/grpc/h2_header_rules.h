// Checks the headers of a request by exactly the rules of grpc-go, which etcd uses. libnghttp2's own check is stricter
// and therefore disabled, because it refuses headers that etcd's clients do send:
//   * :authority: #initially=[http://127.0.0.1:2379]   (Go client 3.5.0)
//   * a URL or a socket path as :authority
//   * an empty :scheme, spaces around a value, a wrong content-length
//
// Usage: call OnHeader for every header in order, then the getters.
#pragma once

#include <cstdint>
#include <string_view>

namespace regent::server {

class H2HeaderRules {
 public:
  void OnHeader(std::string_view name, std::string_view value);

  // The violated rule of HTTP/2, for which the stream must be reset; null if there is none.
  const char* malformed() const { return malformed_; }

  // Whether the client sent :authority or `host`. More than one `host` is an error.
  bool has_authority() const { return (pseudo_seen_ & kAuthority) != 0 || hosts_ > 0; }
  bool has_many_hosts() const { return hosts_ > 1; }

 private:
  static constexpr uint8_t kAuthority = 1;
  void OnPseudoHeader(std::string_view name);

  const char* malformed_ = nullptr;
  uint8_t pseudo_seen_ = 0;  // one bit per pseudo-header
  uint8_t hosts_ = 0;        // number of `host` headers; 2 means two or more
  bool saw_regular_ = false;
};

}  // namespace regent::server
