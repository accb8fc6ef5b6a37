// The rule by which several nodes agree on the addresses in a status. Pure.
#pragma once

#include <set>
#include <string>

namespace kubus::ingress {

struct Addresses {
  std::string own;
  std::set<std::string> serving;  // of all nodes whose haproxy runs
  std::string shared = {};        // the visitors' address, if all of these name the same one

  // Until then this node must not write addresses: the others would remove its own.
  bool is_known() const { return serving.contains(own); }

  // Returns the addresses that an object must have instead of `listed`. Each node decides about
  // its own address, and all remove the addresses of nodes that are gone.
  std::set<std::string> updated(std::set<std::string> listed, bool serves_it) const {
    std::erase_if(listed, [&](const std::string& a) { return a == own || !serving.contains(a); });
    if (serves_it) listed.insert(own);
    return listed;
  }
  friend bool operator==(const Addresses&, const Addresses&) = default;
};

}  // namespace kubus::ingress
