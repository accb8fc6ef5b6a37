// ResourceSlice: the devices that a driver offers, and the nodes that can use them.
// DeviceTaintRule: a taint for some of these devices.
#include <algorithm>
#include <array>

#include "schemas/lib/codec/scalars.h"
#include "services/store/kinds/device_rules.h"
#include "services/store/kinds/kinds.h"
#include "services/store/kinds/pod_rules.h"
#include "services/store/kinds/pod_template.h"

namespace kubus::store::kinds {
namespace {

constexpr size_t kMaxDevices = 128;
constexpr size_t kMaxProperties = 32;  // attributes and capacities of a device
constexpr size_t kMaxAttributeValue = 64;
constexpr size_t kMaxPoolName = 253;

// Subdomains, separated by '/'.
std::string check_pool_name(std::string_view s) {
  if (s.size() > kMaxPoolName) return "must have at most 253 characters";
  while (true) {
    size_t slash = s.find('/');
    std::string wrong = validation::check_dns1123_subdomain(s.substr(0, slash));
    if (!wrong.empty() || slash == s.npos) return wrong;
    s.remove_prefix(slash + 1);
  }
}

// Checks that exactly one of the fields says which nodes can use the devices.
void check_nodes(const Checked& c, std::initializer_list<const char*> fields) {
  int found = 0;
  for (const char* key : fields) {
    const json::value* v = find(c.value(), key);
    if (v == nullptr) continue;
    bool empty = *v == json::value(false) || *v == json::value("");
    if (empty) c.invalid(key, "must be absent or have a value");
    found += empty ? 0 : 1;
  }
  if (!c.text("nodeName").empty()) c.match("nodeName", validation::check_dns1123_subdomain);
  if (c.has("nodeSelector")) check_node_selector(c.at("nodeSelector"));
  if (found == 0) c.required("", "must say which nodes can use the devices");
  if (found > 1) c.invalid("", "must say in one field only which nodes can use the devices");
}

void check_attribute(const Checked& attribute) {
  constexpr std::array kValues = {"int",  "bool",  "string",  "version",
                                  "ints", "bools", "strings", "versions"};
  auto values = std::count_if(kValues.begin(), kValues.end(),
                              [&](const char* key) { return attribute.has(key); });
  if (values != 1) attribute.invalid("", "must have exactly one value");
  for (const char* key : {"string", "version"}) {
    if (attribute.text(key).size() > kMaxAttributeValue)
      attribute.errors()->too_long(attribute.path(key), kMaxAttributeValue);
  }
}

void check_device(const Checked& device, bool has_nodes) {
  device.match("name", validation::check_dns1123_label);
  size_t properties = 0;
  for (const char* map : {"attributes", "capacity"}) {
    const json::object& entries = object_in(device.value(), map);
    properties += entries.size();
    for (const auto& [name, v] : entries) {
      std::string path = keyed(device.path(map), name), wrong = check_attribute_name(name);
      if (!wrong.empty()) device.errors()->invalid(device.path(map), json::value(name), wrong);
      if (std::string_view(map) == "attributes")
        check_attribute(Checked(object_of(v), path, device.errors()));
    }
  }
  if (properties > kMaxProperties)
    device.invalid("", "must have at most 32 attributes and capacities");
  if (has_nodes) return check_nodes(device, {"nodeName", "nodeSelector", "allNodes"});
  if (device.has("nodeName") || device.has("nodeSelector") || device.has("allNodes"))
    device.invalid("", "can only name nodes if perDeviceNodeSelection is set");
}

class ResourceSlice final : public KindBehaviour {
 public:
  bool has_generation() const override { return true; }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    check_driver_name(spec, "driver");
    const Checked pool = spec.at("pool");
    if (!pool.text("name").empty()) pool.match("name", check_pool_name);
    check_nodes(spec, {"nodeName", "nodeSelector", "allNodes", "perDeviceNodeSelection"});
    check_length(spec, "devices", kMaxDevices);
    check_unique(spec, "devices", "name");
    bool each = spec.flag("perDeviceNodeSelection");
    spec.each("devices", [&](const Checked& device, size_t) { check_device(device, each); });
    if (before != nullptr) check_slice_kept(object_in(*before, "spec"), spec);
  }

  void restate(Cause* cause) const override { restate_pod_cause(cause); }

 private:
  static void check_slice_kept(const json::object& before, const Checked& spec) {
    constexpr std::string_view kFixed = "field is immutable";
    for (const char* key : {"driver", "nodeName"}) {
      if (!same(before, spec.value(), key)) spec.invalid(key, kFixed);
    }
    const Checked pool = spec.at("pool");
    if (!same(object_in(before, "pool"), pool.value(), "name")) pool.invalid("name", kFixed);
  }
};

class DeviceTaintRule final : public KindBehaviour {
 public:
  bool has_generation() const override { return true; }

  void prepare_create(Context& ctx, json::object& object) const override {
    KindBehaviour::prepare_create(ctx, object);
    prepare_update(ctx, {}, object);
  }

  // timeAdded is the start of the current effect, unless the client sets another time.
  void prepare_update(Context& ctx, const json::object& before,
                      json::object& after) const override {
    const json::object& old = object_in(object_in(before, "spec"), "taint");
    json::object& taint = make_object(make_object(after, "spec"), "taint");
    if (!has(taint, "timeAdded")) carry(old, taint, "timeAdded");
    if (same(old, taint, "timeAdded") && !same(old, taint, "effect"))
      taint["timeAdded"] = codec::format_time(ctx.now_unix_seconds);
  }

  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    const Checked selector = spec.at("deviceSelector"), taint = spec.at("taint");
    if (!selector.flag("all", true)) selector.invalid("all", "must be true or absent");
    for (const char* key : {"driver", "pool", "device"}) {
      if (selector.has("all") && selector.has(key))
        selector.forbidden(key, "cannot be combined with all");
    }
    check_driver_name(selector, "driver");
    if (selector.has("pool")) selector.match("pool", check_pool_name);
    if (selector.has("device")) selector.match("device", validation::check_dns1123_label);
    taint.match("key", validation::check_qualified_name);
    taint.match("value", validation::check_label_value);
  }
};

}  // namespace

KUBUS_KIND("resource.k8s.io", DeviceTaintRule, DeviceTaintRule);
KUBUS_KIND("resource.k8s.io", ResourceSlice, ResourceSlice);

}  // namespace kubus::store::kinds
