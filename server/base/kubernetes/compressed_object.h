// Decompresses stored Kubernetes objects, for the features that look inside values. From Kubernetes 1.38 on,
// kube-apiserver can compress the values that it writes (--storage-compression-config, KEP-6264):
//
//   value := 00 "k8s" 00 checksum object                   the object did not shrink
//          | 00 "k8s" 01 checksum size DEFLATE(object)     size: a varint
//
// The checksum has four bytes. Only the API server verifies it, because Regent's store has checksums of its own. The
// API server encrypts after it compresses, so an encrypted value does not show this format.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace regent::server {

// Whether `value` begins like the format above.
bool IsCompressedObject(std::string_view value);

// Returns `value` itself if it is not compressed. Otherwise the result may point into `buffer`, which gets at most 2
// MiB. nullopt: the value is malformed, or its algorithm is unknown.
std::optional<std::string_view> DecompressObject(std::string_view value, std::string& buffer);

}  // namespace regent::server
