// The namespace to which each host name belongs, and who else may use it. The store refuses later
// claims with it, and the Ingress agents those that were stored earlier. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "services/common/kinds/acme/reserved_hosts.h"
#include "services/common/kinds/hosts/claims.h"

namespace kubus::hosts {

// With a namespace's name, an annotation of the ClusterSettings that gives it the listed hosts.
inline constexpr std::string_view kAssignment = "hosts.kubus.io/";

class Owners {
 public:
  Owners() = default;
  // An assignment in `settings` comes first, then `reserved`, and then the oldest of `objects`. A
  // namespace that has borrowed the host comes last. `objects`: the Ingresses and Gateways of
  // Kubus, and all routes.
  Owners(const Object& settings, const acme::HostOwners& reserved,
         const std::vector<Object>& objects);

  // Returns whether one of the objects may serve the host. `gateway_ns`: that of the Gateway
  // through which a route would serve it.
  bool admits(const std::string& host, const Object& object,
              std::string_view gateway_ns = "") const;
  // Returns the sentences for a namespace that may not use the host.
  std::string refusal(const std::string& host, std::string_view ns) const;

  struct Verdict {
    std::string owner;  // "": no other namespace comes before the object
    bool is_admitted = true;
    bool is_borrowed = false;
  };
  // Judges a claim that the object doesn't have yet. Only here do wildcards cover other names.
  Verdict judge(const Claim& claim, const Object& object) const;

  // Returns another namespace that has a name below a wildcard that is still free; "": none has.
  std::string other_below(const std::string& wildcard, std::string_view ns) const;

  // Returns the hosts that get no certificate but their owner's. A route's host isn't among them,
  // because it gets the certificate of the Gateway.
  acme::HostOwners certificate_owners() const;

 private:
  struct Entry {
    std::string ns;
    std::string lender = {};  // the first owner, which has left the host to guests and can return
    std::set<Claim::Kind> kinds = {};  // of the owner's claims; none: it has no object
    std::set<std::string, std::less<>> guests = {};    // namespaces, or "*"
    std::set<std::string, std::less<>> gateways = {};  // namespaces that the owner's routes name
    bool is_assigned = false;
    bool is_open_to(std::string_view other) const;
  };
  void add(const Claim& claim, const Object& object, const std::string& lender);
  // Returns the entry of the host, or else of the nearest wildcard that covers it; null: it's free.
  const std::pair<const std::string, Entry>* find_covering(const std::string& host) const;

  std::map<std::string, Entry> entries_;                 // by host
  std::set<std::pair<std::string, ObjectKey>> solvers_;  // the claims for challenges
};

}  // namespace kubus::hosts
