// CSIDriver, CSINode, CSIStorageCapacity: what CSI drivers publish about themselves.
#include <map>
#include <set>

#include "schemas/lib/quantity.h"
#include "services/store/kinds/kinds.h"
#include "services/store/kinds/pod_rules.h"
#include "services/store/kinds/pod_template.h"
#include "services/store/kinds/pod_warnings.h"

namespace kubus::store::kinds {
namespace {

constexpr int64_t kMinTokenSeconds = 600;
constexpr int64_t kMaxTokenSeconds = int64_t{1} << 32;
constexpr int64_t kMinUpdateSeconds = 10;
constexpr size_t kMaxNodeId = 256;

void check_token_requests(const Checked& spec) {
  std::set<std::string_view> audiences;
  spec.each("tokenRequests", [&](const Checked& token, size_t) {
    if (!audiences.insert(token.text("audience")).second) return token.duplicate("audience");
    int64_t seconds = token.number("expirationSeconds", kMinTokenSeconds);
    if (seconds < kMinTokenSeconds || seconds > kMaxTokenSeconds)
      token.invalid("expirationSeconds", "must be between 10 minutes and 2^32 seconds");
  });
}

class CSIDriver final : public KindBehaviour {
 public:
  bool requires_revision() const override { return true; }

  void default_before(json::object& object) const override {
    json::array& modes = make_array(make_object(object, "spec"), "volumeLifecycleModes");
    if (modes.empty()) modes.emplace_back("Persistent");
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    spec.one_of("fsGroupPolicy", {"File", "None", "ReadWriteOnceWithFSType"});
    spec.each_text("volumeLifecycleModes", [&](std::string_view mode, size_t) {
      if (mode != "Persistent" && mode != "Ephemeral")
        errors->not_supported(spec.path("volumeLifecycleModes"), json::value(mode),
                              {"Ephemeral", "Persistent"});
    });
    check_token_requests(spec);
    if (spec.number("nodeAllocatableUpdatePeriodSeconds", kMinUpdateSeconds) < kMinUpdateSeconds)
      spec.invalid("nodeAllocatableUpdatePeriodSeconds", "must be at least 10");
    if (spec.has("serviceAccountTokenInSecrets") && spec.size("tokenRequests") == 0)
      spec.invalid("serviceAccountTokenInSecrets", "has no effect without tokenRequests");
    if (before == nullptr) return;
    const json::object& old = object_in(*before, "spec");
    // Clients expect the first path in this spelling.
    if (!same(old, spec.value(), "attachRequired"))
      spec.invalid("attachedRequired", "field is immutable");
    if (!same(old, spec.value(), "volumeLifecycleModes"))
      spec.invalid("volumeLifecycleModes", "field is immutable");
  }

  void warn(const json::object* before, const json::object& object,
            std::vector<std::string>* warnings) const override {
    const json::object& spec = object_in(object, "spec");
    if (before == nullptr && !array_in(spec, "tokenRequests").empty() &&
        !has(spec, "serviceAccountTokenInSecrets")) {
      warnings->push_back(
          "spec.tokenRequests: tokens are safer among the secrets; set "
          "serviceAccountTokenInSecrets");
    }
  }
};

class CSINode final : public KindBehaviour {
 public:
  bool requires_revision() const override { return true; }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    std::set<std::string_view> names;
    spec.each("drivers", [&](const Checked& driver, size_t) {
      check_driver(driver);
      if (!names.insert(driver.text("name")).second) driver.duplicate("name");
    });
    if (before != nullptr) check_drivers_kept(object_in(*before, "spec"), spec);
  }

 private:
  static void check_driver(const Checked& driver) {
    check_driver_name(driver, "name");
    if (driver.text("nodeID").size() > kMaxNodeId)
      driver.invalid("nodeID", "must have at most 256 characters");
    const Checked allocatable = driver.at("allocatable");
    if (allocatable.number("count") < 0) allocatable.invalid("count", "must be at least 0");
    std::set<std::string_view> keys;
    // Clients expect the path of the driver.
    driver.each_text("topologyKeys", [&](std::string_view key, size_t) {
      if (key.empty()) driver.required("");
      if (!keys.insert(key).second) driver.duplicate("");
      std::string wrong = validation::check_qualified_name(key);
      if (!wrong.empty()) driver.errors()->invalid(driver.path(), json::value(key), wrong);
    });
  }

  // A driver that registers again can change how many volumes the node can have, nothing else.
  static void check_drivers_kept(const json::object& before, const Checked& spec) {
    std::map<std::string_view, const json::object*> by_name;
    for (const json::value& v : array_in(before, "drivers"))
      by_name.emplace(text_in(object_of(v), "name"), &object_of(v));
    spec.each("drivers", [&](const Checked& driver, size_t) {
      auto found = by_name.extract(driver.text("name"));
      if (found.empty()) return;
      json::object old = *found.mapped();
      carry(driver.value(), old, "allocatable");
      if (old != driver.value())
        spec.errors()->invalid(spec.path("drivers"), driver.value(), "a driver cannot change");
    });
  }
};

class CSIStorageCapacity final : public KindBehaviour {
 public:
  bool requires_revision() const override { return true; }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const Checked c(object, "", errors);
    check_label_selector(c.at("nodeTopology"));
    c.match("storageClassName", validation::check_dns1123_subdomain);
    std::optional<Quantity> capacity = Quantity::parse(c.text("capacity"));
    if (capacity && capacity->sign() < 0) c.invalid("capacity", "must be at least 0");
    if (before == nullptr) return;
    for (const char* key : {"nodeTopology", "storageClassName"}) {
      if (!same(*before, object, key)) c.invalid(key, "field is immutable");
    }
  }

  void warn(const json::object*, const json::object& object,
            std::vector<std::string>* warnings) const override {
    const Checked topology(object_in(object, "nodeTopology"), "nodeTopology", nullptr);
    for (const auto& [label, v] : object_in(topology.value(), "matchLabels"))
      warn_about_node_label(keyed(topology.path("matchLabels"), label), label, warnings);
    topology.each("matchExpressions", [&](const Checked& r, size_t) {
      warn_about_node_label(r.path("key"), r.text("key"), warnings);
    });
  }

  void restate(Cause* cause) const override { restate_pod_cause(cause); }
};

}  // namespace

KUBUS_KIND("storage.k8s.io", CSIDriver, CSIDriver);
KUBUS_KIND("storage.k8s.io", CSINode, CSINode);
KUBUS_KIND("storage.k8s.io", CSIStorageCapacity, CSIStorageCapacity);

}  // namespace kubus::store::kinds
