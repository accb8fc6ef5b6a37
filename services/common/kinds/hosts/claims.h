// The host names that an Ingress, a Gateway or a route claims for its namespace. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::hosts {

// Stands for the requests that no host name matches.
inline constexpr const char* kAnyHost = "*";
// An annotation with the namespaces that may use the object's hosts too; "*": all.
inline constexpr const char* kShare = "kubus.io/share-hosts-with";
// The store keeps this annotation on an object that came to a host after another namespace, because
// an object's age doesn't show since when it has had a host. It lists HOST=NAMESPACE.
inline constexpr const char* kBorrowed = "kubus.io/borrowed-hosts";

struct Claim {
  enum class Kind : uint8_t {
    kIngress,
    kFallback,  // the default backend of an Ingress with rules, which only takes what is free
    kListener,
    kOpenListener,  // admits the routes of other namespaces
    kRoute,
    kChallenge,  // the object only answers challenges of ACME, and owns nothing
  };
  std::string host;  // lower case, and may be a wildcard or kAnyHost
  Kind kind = Kind::kIngress;
  const char* field = "";
};

// These take the builtin_view() of an object.
std::vector<Claim> claims_of(const Object& object);
// Returns the namespaces of a route's Gateways; none for other kinds.
std::set<std::string> gateway_namespaces_of(const Object& object);
// Returns the namespace for each host in kBorrowed.
std::map<std::string, std::string> lenders_of(const Object& object);

// Returns whether the class of the Ingress is one of `classes` that Kubus serves.
bool is_own_ingress(const Object& ingress, const std::vector<Object>& classes);

}  // namespace kubus::hosts
