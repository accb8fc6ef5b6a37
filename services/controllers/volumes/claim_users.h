// Which scheduled Pods use a claim. Loop thread only.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "bus/kit/informer.h"

namespace kubus::controllers::volumes {

// Construct it before the handlers that use it.
class ClaimUsers {
 public:
  explicit ClaimUsers(kit::Informer& pods);
  ClaimUsers(const ClaimUsers&) = delete;

  // By "namespace/name". Pods count until they are deleted, also finished ones.
  bool any_of(std::string_view claim) const { return users_.contains(claim); }
  std::vector<Object> pods_of(std::string_view claim) const;
  // Returns the node of one that isn't finished; "" : there is none.
  std::string node_of_any(std::string_view claim) const;

 private:
  // By claim and name.
  std::map<std::string, std::map<std::string, Object>, std::less<>> users_;
};

// The keys of the claims that the Pod uses, "namespace/name".
std::vector<std::string> claim_keys_of(const Object& pod);

}  // namespace kubus::controllers::volumes
