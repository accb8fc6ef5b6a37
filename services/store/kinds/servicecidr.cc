// ServiceCIDR, IPAddress and LoadBalancerAddress: the networks and addresses of Services.
#include "services/store/kinds/kinds.h"
#include "services/store/kinds/object_reference.h"

namespace kubus::store::kinds {
namespace {

std::string check_usual_cidr(std::string_view s) {
  std::string wrong = validation::check_cidr(s), usual = validation::canonical_cidr(s);
  return !wrong.empty() || s == usual ? wrong : "must be written as " + usual;
}

std::string check_usual_ip(std::string_view s) {
  std::string wrong = validation::check_ip(s), usual = validation::canonical_ip(s);
  return !wrong.empty() || s == usual ? wrong : "must be written as " + usual;
}

class ServiceCIDR final : public KindBehaviour {
 public:
  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    if (before != nullptr && !check_kept(array_in(object_in(*before, "spec"), "cidrs"), spec))
      return;
    const json::array& cidrs = array_in(spec.value(), "cidrs");
    if (cidrs.empty()) return spec.required("cidrs", "a network is needed");
    if (cidrs.size() > 2) return spec.invalid("cidrs", "must have at most two elements");
    spec.match_each("cidrs", check_usual_cidr);
    auto six = [&](size_t i) { return validation::is_ipv6(text_of(cidrs[i])); };
    if (cidrs.size() == 2 && six(0) == six(1))
      spec.invalid("cidrs", "must have one network for each IP family");
  }

 private:
  // A second family can be added; nothing else changes.
  static bool check_kept(const json::array& before, const Checked& spec) {
    const json::array& after = array_in(spec.value(), "cidrs");
    constexpr std::string_view kFixed = "field is immutable";
    if (after.size() != before.size() && (before.size() != 1 || after.size() != 2)) {
      spec.invalid("cidrs", kFixed);
      return false;
    }
    bool kept = true;
    for (size_t i = 0; i < before.size(); ++i) {
      if (before[i] == after[i]) continue;
      spec.errors()->invalid(spec.path("cidrs", i), after[i], kFixed);
      kept = false;
    }
    return kept;
  }
};

class IPAddress final : public KindBehaviour {
 public:
  std::string check_name(std::string_view name) const override { return check_usual_ip(name); }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    const Checked parent = spec.at("parentRef");
    if (!parent.text("group").empty()) parent.match("group", validation::check_dns1123_subdomain);
    for (const char* key : {"resource", "name", "namespace"}) parent.match(key, check_path_part);
    if (before != nullptr && !same(object_in(*before, "spec"), spec.value(), "parentRef"))
      spec.invalid("parentRef", "field is immutable");
  }
};

class LoadBalancerAddress final : public KindBehaviour {
 public:
  std::string check_name(std::string_view name) const override {
    return ip::family_of(name) == ip::Family::kV6 ? check_usual_ip(name)
                                                  : KindBehaviour::check_name(name);
  }
};

}  // namespace

KUBUS_KIND("networking.k8s.io", ServiceCIDR, ServiceCIDR);
KUBUS_KIND("networking.k8s.io", IPAddress, IPAddress);
KUBUS_KIND("kubus.io", LoadBalancerAddress, LoadBalancerAddress);

}  // namespace kubus::store::kinds
