// Service: allocates addresses and node ports, and adjusts the fields that depend on the type.
#include <algorithm>
#include <map>
#include <set>

#include "services/common/kinds/admission/values.h"
#include "services/store/kinds/kinds.h"
#include "services/store/kinds/own_addresses.h"
#include "services/store/kinds/service_rules.h"

namespace kubus::store::kinds {
namespace {

using Outcome = Allocator::Outcome;

constexpr int64_t kAffinitySeconds = 10800;

// clusterIP and clusterIPs[0] are equal; clients may set either.
void align_addresses(json::object& spec) {
  std::string first(text_in(spec, "clusterIP"));
  const json::array& all = array_in(spec, "clusterIPs");
  if (!first.empty() && all.empty()) {
    make_array(spec, "clusterIPs").emplace_back(first);
  } else if (first.empty() && !all.empty()) {
    json::value v = all[0];
    spec["clusterIP"] = std::move(v);
  }
}

// A client that changes only one of the two fields means both.
void align_changed_addresses(const json::object& old, json::object& spec) {
  bool first = !same(old, spec, "clusterIP"), all = !same(old, spec, "clusterIPs");
  if (first && !all) {
    spec.erase("clusterIPs");
  } else if (all && !first) {
    spec.erase("clusterIP");
  }
}

// The node ports in `ports`.
std::set<int64_t> ports_in(const json::object& spec) {
  std::set<int64_t> out;
  for (const json::value& v : array_in(spec, "ports")) {
    if (int64_t n = number_in(object_of(v), "nodePort"); n != 0) out.insert(n);
  }
  return out;
}

// The node ports that the Service has claimed.
std::set<int64_t> claimed_ports(const json::object& spec) {
  std::set<int64_t> out;
  if (type_of(spec).has_node_ports()) out = ports_in(spec);
  int64_t health = number_in(spec, "healthCheckNodePort");
  if (health != 0 && needs_health_port(spec)) out.insert(health);
  return out;
}

bool same_number(const json::object& a, const json::object& b) {
  return number_in(a, "port") == number_in(b, "port") &&
         (!has(b, "protocol") || same(a, b, "protocol"));
}

// A port that the new version doesn't name a node port for keeps the one of the port with the same
// name, or else of the same number.
void keep_node_ports(const json::array& old, json::array& ports) {
  std::set<int64_t> used;
  for (const json::value& v : ports) used.insert(number_in(object_of(v), "nodePort"));
  for (bool by_name : {true, false}) {
    auto key_of = [&](const json::object& port) {
      return by_name ? std::string(text_in(port, "name")) : std::to_string(number_in(port, "port"));
    };
    std::map<std::string, std::vector<const json::object*>> candidates;
    for (const json::value& o : old) candidates[key_of(object_of(o))].push_back(&object_of(o));
    for (json::value& v : ports) {
      json::object* port = v.if_object();
      if (port == nullptr || number_in(*port, "nodePort") != 0) continue;
      for (const json::object* before : candidates[key_of(*port)]) {
        int64_t number = number_in(*before, "nodePort");
        bool match = by_name || same_number(*before, *port);
        if (!match || number == 0 || !used.insert(number).second) continue;
        (*port)["nodePort"] = number;
        break;
      }
    }
  }
}

// Allocated values stay with the Service if the client leaves them out.
void keep_allocated(const json::object& old, json::object& spec) {
  ServiceType was = type_of(old), is = type_of(spec);
  if (was.has_addresses() && is.has_addresses() && !has(spec, "clusterIP") &&
      !has(spec, "clusterIPs")) {
    carry(old, spec, "clusterIP");
    carry(old, spec, "clusterIPs");
  }
  if (was.has_addresses() && is.has_addresses() && !has(spec, "ipFamilyPolicy"))
    carry(old, spec, "ipFamilyPolicy");
  json::array* ports = array_at(spec, "ports");
  if (ports != nullptr && was.has_node_ports() && is.has_node_ports())
    keep_node_ports(array_in(old, "ports"), *ports);
  if (needs_health_port(old) && needs_health_port(spec) &&
      number_in(spec, "healthCheckNodePort") == 0) {
    carry(old, spec, "healthCheckNodePort");
  }
}

// A change to SingleStack drops the second family and address, unless the client changed them too.
void drop_second_family(const json::object& old, json::object& spec) {
  if (text_in(spec, "ipFamilyPolicy") != "SingleStack") return;
  for (const char* key : {"clusterIPs", "ipFamilies"}) {
    json::array* list = array_at(spec, key);
    if (list != nullptr && list->size() > 1 && same(old, spec, key)) list->resize(1);
  }
}

// Drops the fields that only the former type has, except those that the client changed too.
void drop_fields_of_former_type(const json::object& old, json::object& spec) {
  ServiceType was = type_of(old), is = type_of(spec);
  if (was.has_addresses() && !is.has_addresses() &&
      (same(old, spec, "clusterIP") || text_in(spec, "clusterIP").empty())) {
    for (const char* key :
         {"clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy", "internalTrafficPolicy"})
      spec.erase(key);
  }
  if (was.has_node_ports() && !is.has_node_ports()) {
    json::array* ports = array_at(spec, "ports");
    std::set<int64_t> before = ports_in(old), now = ports_in(spec);
    if (ports != nullptr && std::includes(before.begin(), before.end(), now.begin(), now.end())) {
      for (json::value& v : *ports) {
        if (json::object* port = v.if_object()) port->erase("nodePort");
      }
    }
  }
  if (is_external(old) && !is_external(spec) && same(old, spec, "externalTrafficPolicy"))
    spec.erase("externalTrafficPolicy");
  if (needs_health_port(old) && !needs_health_port(spec) &&
      same(old, spec, "healthCheckNodePort")) {
    spec.erase("healthCheckNodePort");
  }
  if (was.name == "LoadBalancer" && is.name != "LoadBalancer") {
    for (const char* key : {"allocateLoadBalancerNodePorts", "loadBalancerClass"}) {
      if (same(old, spec, key)) spec.erase(key);
    }
  }
}

void default_ports(json::object& spec) {
  json::array* ports = array_at(spec, "ports");
  if (ports == nullptr) return;
  for (json::value& v : *ports) {
    json::object* port = v.if_object();
    if (port == nullptr) continue;
    const json::value* target = find(*port, "targetPort");
    bool none = target == nullptr || *target == 0 || *target == "";
    if (none) (*port)["targetPort"] = number_in(*port, "port");
  }
}

// Headless without a selector: its endpoints can be of any family.
bool accepts_any_family(const json::object& spec) {
  return type_of(spec).headless && object_in(spec, "selector").empty();
}

void default_families(json::object& spec) {
  bool any = accepts_any_family(spec);
  default_to(spec, "ipFamilyPolicy", any ? "RequireDualStack" : "SingleStack");
  json::array& families = make_array(spec, "ipFamilies");
  if (families.empty()) {
    std::string_view address = text_in(spec, "clusterIP");
    families.emplace_back(validation::is_ipv6(address) ? "IPv6" : "IPv4");
  }
  if (any && families.size() == 1 && text_in(spec, "ipFamilyPolicy") != "SingleStack")
    families.emplace_back(families[0] == "IPv4" ? "IPv6" : "IPv4");
}

bool has_dual_stack(const Allocator& allocator) {
  return !allocator.cluster_ip_range(ip::Family::kV6).empty();
}

// Adds the family of a second address, or the second one that the policy asks for and the cluster
// has.
void complete_families(const Allocator& allocator, json::object& spec) {
  bool both = array_in(spec, "clusterIPs").size() > 1 ||
              (text_in(spec, "ipFamilyPolicy") != "SingleStack" && has_dual_stack(allocator));
  json::array& families = make_array(spec, "ipFamilies");
  if (both && families.size() == 1) families.emplace_back(families[0] == "IPv4" ? "IPv6" : "IPv4");
}

// Rejects families that the policy doesn't allow or the cluster doesn't have.
void check_cluster_families(const Allocator& allocator, const json::object& old,
                            const json::object& spec, FieldErrors* errors) {
  const json::array& families = array_in(spec, "ipFamilies");
  const json::value policy(text_in(spec, "ipFamilyPolicy"));
  bool releases = array_in(old, "clusterIPs").size() > array_in(spec, "clusterIPs").size();
  if (policy == "SingleStack" && families.size() > 1) {
    errors->invalid("spec.ipFamilyPolicy", policy, "does not allow several families");
  } else if (policy == "RequireDualStack" && !has_dual_stack(allocator)) {
    errors->invalid("spec.ipFamilyPolicy", policy, "this cluster has addresses of one family");
  } else if (policy != "SingleStack" && releases) {
    errors->invalid("spec.ipFamilyPolicy", policy,
                    "must be SingleStack to release the second address");
  }
  for (size_t i = 0; i < families.size(); ++i) {
    if (!allocator.cluster_ip_range(ip::family_named(text_of(families[i]))).empty()) continue;
    errors->invalid(indexed("spec.ipFamilies", i), families[i],
                    "this cluster has no addresses of this family");
  }
}

class Service final : public KindBehaviour {
 public:
  std::string check_name(std::string_view name) const override {
    return validation::check_dns1035_label(name);
  }

  void prepare_update(Context&, const json::object& before, json::object& after) const override {
    const json::object& old = object_in(before, "spec");
    json::object& spec = make_object(after, "spec");
    align_changed_addresses(old, spec);
    keep_allocated(old, spec);
    drop_second_family(old, spec);
    drop_fields_of_former_type(old, spec);
  }

  void default_before(json::object& object) const override {
    json::object& spec = make_object(object, "spec");
    align_addresses(spec);
    ServiceType type = type_of(spec);
    default_ports(spec);
    if (text_in(spec, "sessionAffinity") == "ClientIP") {
      default_to(make_object(make_object(spec, "sessionAffinityConfig"), "clientIP"),
                 "timeoutSeconds", kAffinitySeconds);
    } else {
      spec.erase("sessionAffinityConfig");
    }
    if (!type.has_addresses()) return;
    default_to(spec, "internalTrafficPolicy", "Cluster");
    if (is_external(spec) && text_in(spec, "externalTrafficPolicy").empty())
      spec["externalTrafficPolicy"] = "Cluster";
    if (type.name == "LoadBalancer") default_to(spec, "allocateLoadBalancerNodePorts", true);
    default_families(spec);
  }
  void default_status(json::object& object) const override {
    json::array* ingress =
        array_at(make_object(make_object(object, "status"), "loadBalancer"), "ingress");
    if (ingress == nullptr) return;
    for (json::value& v : *ingress) {
      json::object* entry = v.if_object();
      if (entry != nullptr && !text_in(*entry, "ip").empty()) default_to(*entry, "ipMode", "VIP");
    }
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    check_service(before, object, errors);
  }
  void validate_status(const json::object&, const json::object& after,
                       FieldErrors* errors) const override {
    check_load_balancer_status(object_in(after, "status"), errors);
  }

  Status approve(Context& ctx, const json::object* before,
                 const json::object& object) const override {
    return check_external_ips(ctx, before, object);
  }

  void warn(const json::object*, const json::object& object,
            std::vector<std::string>* warnings) const override {
    warn_about_service(object, warnings);
  }

  void allocate(Context& ctx, const json::object* before, json::object& object,
                FieldErrors* errors) const override {
    json::object& spec = make_object(object, "spec");
    static const json::object kNothing;
    const json::object& old = before == nullptr ? kNothing : object_in(*before, "spec");
    bool changed = !same(old, spec, "ipFamilyPolicy") || !same(old, spec, "ipFamilies") ||
                   !same(old, spec, "clusterIPs");
    if (changed && type_of(spec).has_addresses() && !accepts_any_family(spec)) {
      complete_families(ctx.allocator, spec);
      check_cluster_families(ctx.allocator, old, spec, errors);
    }
    if (!errors->empty()) return;
    allocate_addresses(ctx, old, spec, errors);
    allocate_ports(ctx, old, spec, errors);
  }

  void release(Context& ctx, const json::object& object) const override {
    const json::object& spec = object_in(object, "spec");
    for (const json::value& v : array_in(spec, "clusterIPs")) release_address(ctx, text_of(v));
    for (int64_t n : claimed_ports(spec)) ctx.allocator.release_node_port(static_cast<int32_t>(n));
  }

 private:
  static void release_address(Context& ctx, std::string_view address) {
    if (!address.empty() && address != "None") ctx.allocator.release_cluster_ip(address);
  }

  static void allocate_addresses(Context& ctx, const json::object& old, json::object& spec,
                                 FieldErrors* errors) {
    ServiceType type = type_of(spec);
    const json::array& held = array_in(old, "clusterIPs");
    json::array addresses = array_in(spec, "clusterIPs");
    for (size_t i = addresses.size(); i < held.size(); ++i) release_address(ctx, text_of(held[i]));
    if (!type.has_addresses() || type.headless) return;
    // Addresses that the Service has can't change.
    const json::array& families = array_in(spec, "ipFamilies");
    for (size_t i = held.size(); i < families.size(); ++i) {
      ip::Family family = ip::family_named(text_of(families[i]));
      bool wanted = i < addresses.size();
      std::string address(wanted ? text_of(addresses[i]) : "");
      Outcome outcome = ctx.allocator.claim_cluster_ip(family, &address);
      if (outcome == Outcome::kOk) {
        if (!wanted) addresses.emplace_back(address);
        continue;
      }
      std::string range = ctx.allocator.cluster_ip_range(family);
      std::string why = outcome == Outcome::kTaken ? "provided IP is already allocated"
                        : outcome == Outcome::kOutOfRange
                            ? "provided IP is not in the valid range " + range
                            : "no address is left in " + range;
      errors->invalid("spec.clusterIPs", wanted ? json::value(addresses) : json::value(), why);
      return;
    }
    spec["clusterIP"] = addresses.at(0);
    spec["clusterIPs"] = std::move(addresses);
  }

  static void allocate_ports(Context& ctx, const json::object& old, json::object& spec,
                             FieldErrors* errors) {
    std::set<int64_t> held = claimed_ports(old);
    std::set<int64_t> kept;
    bool automatic = type_of(spec).name != "LoadBalancer" ||
                     flag_in(spec, "allocateLoadBalancerNodePorts", true);
    json::array* ports = array_at(spec, "ports");
    if (type_of(spec).has_node_ports() && ports != nullptr) {
      // Requested ports come first, so that automatic choices don't take them.
      for (bool asked : {true, false}) {
        for (size_t i = 0; i < ports->size(); ++i) {
          json::object* port = (*ports)[i].if_object();
          if (port == nullptr || (number_in(*port, "nodePort") != 0) != asked ||
              (!asked && !automatic))
            continue;
          claim(ctx, port, "nodePort", joined(indexed("spec.ports", i), "nodePort"), held, &kept,
                errors);
        }
      }
    }
    if (needs_health_port(spec)) {
      claim(ctx, &spec, "healthCheckNodePort", "spec.healthCheckNodePort", held, &kept, errors);
    }
    for (int64_t n : held) {
      if (!kept.contains(n)) ctx.allocator.release_node_port(static_cast<int32_t>(n));
    }
    check_owners_of_node_ports(ctx, array_in(old, "ports"), array_in(spec, "ports"), errors);
  }

  static void check_owners_of_node_ports(const Context& ctx, const json::array& old,
                                         const json::array& ports, FieldErrors* errors) {
    auto use_of = [](const json::value& port) {
      return std::pair(static_cast<int>(number_in(object_of(port), "nodePort")),
                       string_in(object_of(port), "protocol"));
    };
    for (size_t i = 0; i < ports.size(); ++i) {
      const auto use = use_of(ports[i]);
      if (use.first == 0 || std::ranges::count(old, use, use_of) > 0) continue;
      const std::string owned = refusal_of_node_port(ctx, use.first, use.second);
      if (!owned.empty())
        errors->invalid(joined(indexed("spec.ports", i), "nodePort"), use.first, owned);
    }
  }

  static void claim(Context& ctx, json::object* at, std::string_view key, const std::string& path,
                    const std::set<int64_t>& held, std::set<int64_t>* kept, FieldErrors* errors) {
    auto number = static_cast<int32_t>(number_in(*at, key));
    // TCP and UDP can share a number.
    if (number != 0 && (held.contains(number) || kept->contains(number))) {
      kept->insert(number);
      return;
    }
    int32_t wanted = number;
    Outcome outcome = ctx.allocator.claim_node_port(&number);
    if (outcome == Outcome::kOk) {
      // A port with an owner stays claimed meanwhile, so the next choice is another one.
      if (wanted == 0 && !refusal_of_node_port(ctx, number, string_in(*at, "protocol")).empty()) {
        claim(ctx, at, key, path, held, kept, errors);
        return ctx.allocator.release_node_port(number);
      }
      (*at)[key] = number;
      kept->insert(number);
      return;
    }
    // Clients match the beginning of these texts.
    std::string why =
        outcome == Outcome::kTaken ? "provided port is already allocated"
        : outcome == Outcome::kOutOfRange
            ? "provided port is not in the valid range " + ctx.allocator.node_port_range()
            : "no port is left in " + ctx.allocator.node_port_range();
    errors->invalid(path, wanted, why);
  }
};

}  // namespace

KUBUS_KIND("", Service, Service);

}  // namespace kubus::store::kinds
