// The DNS records of a Service, as the Kubernetes DNS specification 1.1 defines them. Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::dns {

enum class RecordType : uint16_t {
  kNone = 0,
  kA = 1,
  kNs = 2,
  kCname = 5,
  kSoa = 6,
  kPtr = 12,
  kTxt = 16,
  kAaaa = 28,
  kSrv = 33,
};

// The value of a Service's kNone record if it has publishNotReadyAddresses.
inline constexpr const char* kPublishesAll = "all";

struct Record {
  std::string name;
  RecordType type = RecordType::kNone;  // kNone: only shows that the name exists
  std::string value = {};               // an address, a name, or a text
  uint16_t port = 0;                    // of an SRV record
  friend auto operator<=>(const Record&, const Record&) = default;
};

// Returns the records in order, each once. `slices`: all slices of the Service. `domain`: of the
// cluster.
std::vector<Record> records_of(const Object& service, const std::vector<Object>& slices,
                               const std::string& domain);

// Whether the Service has endpoints that receive connections.
bool has_endpoints(const std::vector<Object>& slices);

}  // namespace kubus::dns
