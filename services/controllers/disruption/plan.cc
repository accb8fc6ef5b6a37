#include "services/controllers/disruption/plan.h"

#include <algorithm>
#include <map>
#include <set>

#include "schemas/meta/v1/meta_generated.h"
#include "services/controllers/owners.h"
#include "services/controllers/pods.h"
#include "services/controllers/values.h"

namespace kubus::controllers::disruption {
namespace {

namespace json = boost::json;

constexpr int64_t kDeletionTimeout = 120;  // for a Pod whose eviction was allowed
constexpr const char* kAllowed = "DisruptionAllowed";

bool has_scale(const OwnerRef& owner) {
  return owner.kind == "ReplicaSet" || owner.kind == "StatefulSet" ||
         owner.kind == "ReplicationController";
}

class Planner {
 public:
  Planner(const Observed& observed, int64_t now)
      : o_(observed),
        counted_(observed.pods),
        now_(now),
        spec_(object_in(observed.value, "spec")),
        old_(object_in(observed.value, "status")) {}

  Plan run() {
    if (Status s = expect(); !s) {
      report({{"disruptionsAllowed", 0}}, condition(false, "SyncFailed", s.error().message));
      return plan_;
    }
    json::object evicted = evicted_pods();
    int64_t healthy = std::count_if(counted_.begin(), counted_.end(), [&](const Object& pod) {
      const json::value* time = evicted.if_contains(pod.name());
      return !pod.terminating() && ready(pod) && (time == nullptr || time->is_null());
    });
    int64_t allowed = expected_ > 0 ? std::max<int64_t>(0, healthy - desired_) : 0;
    json::object status{{"observedGeneration", o_.budget.generation()},
                        {"disruptionsAllowed", allowed},
                        {"currentHealthy", healthy},
                        {"desiredHealthy", desired_},
                        {"expectedPods", expected_}};
    changed_ = std::any_of(evicted.begin(), evicted.end(),
                           [](const auto& entry) { return entry.value().is_null(); });
    if (changed_) status["disruptedPods"] = std::move(evicted);
    report(std::move(status),
           condition(allowed > 0, allowed > 0 ? "SufficientPods" : "InsufficientPods", ""));
    return plan_;
  }

 private:
  Status expect() {
    if (spec_.contains("maxUnavailable")) {
      if (Status s = expect_scale(); !s) return s;
      desired_ =
          std::max<int64_t>(0, expected_ - share_in(spec_, "maxUnavailable", expected_, true, "0"));
      return {};
    }
    expected_ = static_cast<int64_t>(o_.pods.size());
    if (!text_in(spec_, "minAvailable").empty()) {
      if (Status s = expect_scale(); !s) return s;
    }
    desired_ = share_in(spec_, "minAvailable", expected_, true, "0");
    return {};
  }

  // A percentage is one of what the controllers of the Pods should have together.
  // Beside such Pods, those of Jobs and other controllers without a scale don't count at all.
  Status expect_scale() {
    if (std::ranges::any_of(counted_,
                            [](const Object& p) { return has_scale(controller_of(p)); })) {
      std::erase_if(counted_, [](const Object& pod) {
        OwnerRef owner = controller_of(pod);
        return owner && !has_scale(owner);
      });
    }
    std::map<std::string, int64_t> scales;
    std::set<std::string_view> known;
    for (const Object& pod : counted_) {
      OwnerRef owner = controller_of(pod);
      if (!owner || !known.insert(owner.uid).second) continue;
      std::optional<Scale> scale = o_.scale_of_owner(pod);
      if (!scale) {
        return Error(Code::kNotFound, "the controller " + std::string(owner.kind) + " \"" +
                                          std::string(owner.name) + "\" of pod \"" +
                                          std::string(pod.name()) +
                                          "\" has no scale; use a number for minAvailable");
      }
      scales[scale->uid] = scale->replicas;
    }
    expected_ = 0;
    for (const auto& [uid, scale] : scales) expected_ += scale;
    return {};
  }

  // Returns the Pods whose eviction was allowed; null: it is done, or had no effect. The caches of
  // Pods may be behind the budget's: these Pods don't count as healthy, whatever they show.
  json::object evicted_pods() {
    json::object out;
    for (const auto& [name, v] : object_in(old_, "disruptedPods")) {
      auto pod = std::find_if(o_.pods.begin(), o_.pods.end(),
                              [&](const Object& p) { return p.name() == std::string_view(name); });
      auto since = parse_time_text(v.is_string() ? std::string_view(v.get_string()) : "");
      int64_t left = since.value_or(0) + kDeletionTimeout - now_;
      bool waits = pod != o_.pods.end() && !pod->terminating() && left > 0 &&
                   pod->meta().creation_timestamp().value_or(0) <= since.value_or(0);
      out[name] = waits ? v : json::value();
      if (waits) plan_.retry_in = std::min(plan_.retry_in.value_or(left), left);
    }
    return out;
  }

  json::object condition(bool allowed, const char* reason, const std::string& message) const {
    return {{"type", kAllowed},
            {"status", allowed ? "True" : "False"},
            {"observedGeneration", o_.budget.generation()},
            {"reason", reason},
            {"message", message}};
  }

  void report(json::object status, json::object condition) {
    json::array conditions = array_in(old_, "conditions");
    auto* at = std::find_if(conditions.begin(), conditions.end(), [](const json::value& c) {
      return text_in(c.as_object(), "type") == kAllowed;
    });
    json::object was = at == conditions.end() ? json::object() : at->as_object();
    bool same_status = text_in(was, "status") == text_in(condition, "status");
    condition["lastTransitionTime"] =
        same_status ? std::string(text_in(was, "lastTransitionTime")) : time_text(now_);
    bool same_condition = same_status && changed_members(was, condition).empty();
    if (same_condition && !changed_ && changed_members(old_, numbers_of(status)).empty()) return;
    if (at != conditions.end()) conditions.erase(at);
    conditions.push_back(std::move(condition));
    status["conditions"] = std::move(conditions);
    plan_.status_patch = json::serialize(json::object{{"status", std::move(status)}});
  }

  static json::object numbers_of(json::object status) {
    status.erase("disruptedPods");
    return status;
  }

  const Observed& o_;
  std::vector<Object> counted_;  // Pods
  int64_t now_;
  const json::object &spec_, &old_;
  int64_t expected_ = 0, desired_ = 0;
  bool changed_ = false;  // disruptedPods did
  Plan plan_;
};

}  // namespace

Plan plan(const Observed& observed, int64_t now) {
  return Planner(observed, now).run();
}

}  // namespace kubus::controllers::disruption
