// ResourceClaim, ResourceClaimTemplate and DeviceClass: requests for devices.
#include <set>

#include "services/store/kinds/device_rules.h"
#include "services/store/kinds/kinds.h"
#include "services/store/kinds/meta.h"
#include "services/store/kinds/pod_rules.h"

namespace kubus::store::kinds {
namespace {

constexpr size_t kMaxRequests = 32;
constexpr size_t kMaxAlternatives = 8;
constexpr size_t kMaxReservations = 256;

void default_device_request(json::object& request) {
  if (text_in(request, "allocationMode").empty()) request["allocationMode"] = "ExactCount";
  if (text_in(request, "allocationMode") == "ExactCount" && number_in(request, "count") == 0)
    request["count"] = 1;
}

void default_device_requests(json::object& spec) {
  json::object* devices = object_at(spec, "devices");
  json::array* requests = devices == nullptr ? nullptr : array_at(*devices, "requests");
  if (requests == nullptr) return;
  for (json::value& v : *requests) {
    json::object* request = v.if_object();
    if (request == nullptr) continue;
    if (json::object* exactly = object_at(*request, "exactly")) default_device_request(*exactly);
    json::array* alternatives = array_at(*request, "firstAvailable");
    if (alternatives == nullptr) continue;
    for (json::value& a : *alternatives) {
      if (json::object* alternative = a.if_object()) default_device_request(*alternative);
    }
  }
}

// Checks what is requested, exactly or as an alternative.
void check_requested_device(const Checked& request) {
  if (!request.text("deviceClassName").empty())
    request.match("deviceClassName", validation::check_dns1123_subdomain);
  check_device_selectors(request);
  bool all = request.text("allocationMode") == "All";
  if (all && request.number("count") != 0) request.invalid("count", "cannot be set for All");
  if (!all && request.number("count") <= 0) request.invalid("count", "must be greater than 0");
}

void check_device_request(const Checked& request) {
  request.match("name", validation::check_dns1123_label);
  bool exactly = request.has("exactly"), alternatives = request.size("firstAvailable") > 0;
  if (!exactly && !alternatives) request.required("", "exactly or firstAvailable is needed");
  if (exactly && alternatives) request.invalid("", "must not have both exactly and firstAvailable");
  if (exactly == alternatives) return;
  if (exactly) return check_requested_device(request.at("exactly"));
  check_length(request, "firstAvailable", kMaxAlternatives);
  check_unique(request, "firstAvailable", "name");
  request.each("firstAvailable", [](const Checked& alternative, size_t) {
    alternative.match("name", validation::check_dns1123_label);
    check_requested_device(alternative);
  });
}

// The names by which constraints and settings refer to requests: REQUEST and REQUEST/ALTERNATIVE.
std::set<std::string> request_names(const Checked& devices) {
  std::set<std::string> out;
  devices.each("requests", [&](const Checked& request, size_t) {
    std::string name(request.text("name"));
    request.each("firstAvailable", [&](const Checked& alternative, size_t) {
      out.insert(name + '/' + std::string(alternative.text("name")));
    });
    out.insert(std::move(name));
  });
  return out;
}

void check_request_refs(const Checked& c, const std::set<std::string>& names) {
  std::set<std::string_view> seen;
  check_length(c, "requests", kMaxRequests);
  c.each_text("requests", [&](std::string_view name, size_t i) {
    if (names.count(std::string(name)) == 0)
      c.errors()->invalid(c.path("requests", i), json::value(name), "is no request of the claim");
    if (!seen.insert(name).second) c.errors()->duplicate(c.path("requests", i), json::value(name));
  });
}

void check_device_claim(const Checked& devices) {
  for (const char* list : {"requests", "constraints", "config"})
    check_length(devices, list, kMaxRequests);
  check_unique(devices, "requests", "name");
  devices.each("requests", [](const Checked& request, size_t) { check_device_request(request); });
  std::set<std::string> names = request_names(devices);
  devices.each("constraints", [&](const Checked& constraint, size_t) {
    check_request_refs(constraint, names);
    bool distinct = constraint.has("distinctAttribute");
    if (!constraint.has("matchAttribute") && !distinct) constraint.required("matchAttribute");
    for (const char* key : {"matchAttribute", "distinctAttribute"}) {
      if (constraint.has(key)) constraint.match(key, check_full_attribute_name);
    }
  });
  devices.each("config", [&](const Checked& config, size_t) {
    check_request_refs(config, names);
    check_device_config(config);
  });
}

void check_spec_kept(const json::object& before, const json::object& after, FieldErrors* errors) {
  if (!same(before, after, "spec"))
    errors->invalid("spec", object_in(after, "spec"), "field is immutable");
}

class ResourceClaim final : public KindBehaviour {
 public:
  void default_before(json::object& object) const override {
    default_device_requests(make_object(object, "spec"));
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    if (before != nullptr) return check_spec_kept(*before, object, errors);
    const Checked spec(object_in(object, "spec"), "spec", errors);
    check_device_claim(spec.at("devices"));
  }

  void validate_status(const json::object& before, const json::object& after,
                       FieldErrors* errors) const override {
    const json::object& old = object_in(before, "status");
    const Checked status(object_in(after, "status"), "status", errors);
    check_length(status, "reservedFor", kMaxReservations);
    check_unique(status, "reservedFor", "uid");
    status.each("reservedFor", [](const Checked& consumer, size_t) {
      for (const char* key : {"resource", "name", "uid"}) {
        if (consumer.text(key).empty()) consumer.required(key);
      }
    });
    if (status.size("reservedFor") > 0 && !status.has("allocation"))
      status.forbidden("reservedFor", "needs an allocation");
    if (has(old, "allocation") && status.has("allocation") &&
        !same(old, status.value(), "allocation")) {
      status.invalid("allocation", "cannot be changed, only removed");
    }
  }
};

class ResourceClaimTemplate final : public KindBehaviour {
 public:
  void default_before(json::object& object) const override {
    default_device_requests(make_object(make_object(object, "spec"), "spec"));
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    if (before != nullptr) return check_spec_kept(*before, object, errors);
    const Checked outer(object_in(object, "spec"), "spec", errors);
    const Checked meta = outer.at("metadata");
    check_label_map(meta, "labels");
    check_annotations(object_in(meta.value(), "annotations"), meta.path("annotations"), errors);
    const Checked spec = outer.at("spec");
    check_device_claim(spec.at("devices"));
  }
};

class DeviceClass final : public KindBehaviour {
 public:
  bool has_generation() const override { return true; }

  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    check_device_selectors(spec);
    check_length(spec, "config", kMaxRequests);
    spec.each("config", [](const Checked& config, size_t) { check_device_config(config); });
    if (!spec.has("extendedResourceName")) return;
    std::string_view name = spec.text("extendedResourceName");
    spec.match("extendedResourceName", validation::check_qualified_name);
    if (name.find('/') == name.npos || name.find("kubernetes.io/") != name.npos)
      spec.invalid("extendedResourceName", "must have a domain other than kubernetes.io");
  }
};

}  // namespace

KUBUS_KIND("resource.k8s.io", ResourceClaim, ResourceClaim);
KUBUS_KIND("resource.k8s.io", ResourceClaimTemplate, ResourceClaimTemplate);
KUBUS_KIND("resource.k8s.io", DeviceClass, DeviceClass);

}  // namespace kubus::store::kinds
