// Finds the Service behind an address, among the Services of one namespace. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::kubelet {

// Times are Unix seconds.
class PeerNames {
 public:
  // Applies the change of a Service or an EndpointSlice. Either version may be empty.
  void update(const Object& before, const Object& after, int64_t now);
  // Returns the Service that has or had the address, or "". An address that is gone keeps its name
  // for 15 minutes. A call that `has_failed` restarts this time, because nobody else has the
  // address.
  std::string find(const std::string& address, uint16_t port, bool has_failed, int64_t now);
  void drop_expired(int64_t now);

 private:
  struct Entry {
    std::string service;
    std::vector<int> ports = {};
    bool any_port = true, is_headless = false;
    bool names_pod = false;  // the Pod's name begins with the Service's, which is so no alias
    std::optional<int64_t> gone_at = {};
  };
  // By address, and by the name of the object that lists it.
  using Entries = std::map<std::pair<std::string, std::string>, Entry>;
  static Entries entries_of(const Object& object);

  Entries entries_;
};

}  // namespace kubus::kubelet
