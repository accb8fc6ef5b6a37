#include "services/controllers/replicaset/plan.h"

#include <algorithm>

#include "schemas/apps/v1/apps_generated.h"
#include "schemas/core/v1/replication_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/numbers.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/pods/replacement.h"
#include "services/controllers/owners.h"
#include "services/controllers/pods.h"
#include "services/controllers/removal_order.h"
#include "services/controllers/replicaset/rejections.h"
#include "services/controllers/values.h"

namespace kubus::controllers::replicaset {
namespace {

namespace json = boost::json;

// While Pods of a set become ready one after the other, its status waits this long for each of
// them.
constexpr bus::Duration kGrowthWait = std::chrono::milliseconds(10),
                        kMaxGrowthWait = std::chrono::seconds(1);

// Limits the Pods of a set if another scheduler keeps placing replacements on dead machines.
constexpr int64_t kMaxPodsPerReplica = 3;

struct Counts {
  int64_t replicas = 0, labelled = 0, ready = 0, available = 0, terminating = 0;
};

class Planner {
 public:
  Planner(const Observed& o, int64_t now) : o_(o), now_(now) {
    if (o.set.kind().builtin_resource() == "replicasets") {
      read_spec(o.set.as<apps::v1::ReplicaSet>()->spec());
    } else {
      read_spec(o.set.as<core::v1::ReplicationController>()->spec());
    }
  }

  Plan run() {
    sort_pods();
    int64_t missing = wanted_ - static_cast<int64_t>(active_.size());
    if (!o_.set.terminating()) {
      if (missing > 0) create(missing);
      if (missing < 0) remove(static_cast<size_t>(-missing));
      if (missing == 0) renew_late_replacements();
      if (missing >= 0 && has_numbers()) remove_high_numbers();
      if (!stranded_.empty()) remove_replaced();
    }
    count();
    report();
    return std::move(plan_);
  }

 private:
  template <class Spec>
  void read_spec(const Spec* spec) {
    wanted_ = get(spec, &Spec::replicas).value_or(1);
    min_ready_ = get(spec, &Spec::min_ready_seconds).value_or(0);
    pod_meta_ = get(get(spec, &Spec::template_), &core::v1::PodTemplateSpec::metadata);
  }

  bool template_has(std::string_view annotation) const {
    return entry_with_key(get(pod_meta_, &meta::v1::ObjectMeta::annotations), annotation) !=
           nullptr;
  }

  void sort_pods() {
    active_.reserve(o_.pods.size());
    for (const Object& p : o_.pods) {
      if (active(p)) {
        (o_.stranded.contains(p.name()) ? stranded_ : active_).push_back(p);
      } else if (!pods::is_finished(p)) {
        ++counts_.terminating;
      }
    }
  }

  void create(int64_t missing) {
    Rejections rejections = rejections_among(o_.pods, now_);
    int64_t present = std::ssize(active_) + std::ssize(stranded_);
    int64_t count = std::min(missing - rejections.waiting, kMaxPodsPerReplica * wanted_ - present);
    if (has_numbers()) count = choose_numbers(count);
    plan_.create = static_cast<int>(std::max<int64_t>(0, count));
    choose_originals(count - std::max<int64_t>(0, wanted_ - present));
    plan_.retry_in = rejections.retry_in;
    plan_.remove = std::move(rejections.outdated);
  }

  bool has_numbers() const { return template_has(containers::kReplica); }

  static int number_of(const Object& pod) {
    return leading_integer<int>(pod.annotation(containers::kReplica).value_or(""));
  }

  // Returns how many Pods get a number. A Pod that is terminating still writes to its replica's
  // files, so its successor waits.
  int64_t choose_numbers(int64_t count) {
    constexpr int64_t kMaxInOnePass = 500;
    std::set<int> taken;
    for (const Object& p : o_.pods) {
      if (!pods::is_finished(p)) taken.insert(number_of(p));
    }
    for (int n = 1; n <= wanted_ && std::ssize(plan_.numbers) < std::min(count, kMaxInOnePass);
         ++n) {
      if (!taken.contains(n)) plan_.numbers.push_back(n);
    }
    return std::ssize(plan_.numbers);
  }

  // If a low number was missing while the set shrank, a high one has stayed in its place.
  void remove_high_numbers() {
    for (const Object& p : active_) {
      if (number_of(p) > wanted_ && controller_of(p)) plan_.remove.push_back(p);
    }
  }

  static std::set<std::string_view> names_of(const std::vector<Object>& all) {
    std::set<std::string_view> out;
    for (const Object& p : all) out.insert(p.name());
    return out;
  }

  // Chooses the stranded Pods for `count` new Pods: first those that have no replacement yet.
  void choose_originals(int64_t count) {
    if (count <= 0) return;
    std::set<std::string_view> taken;
    for (const Object& p : active_) taken.insert(pods::original_of(p));
    plan_.replace = stranded_;
    std::ranges::stable_partition(plan_.replace,
                                  [&](const Object& p) { return !taken.contains(p.name()); });
    plan_.replace.resize(static_cast<size_t>(count));
  }

  // Deletes a stranded Pod once its replacement is ready, or the set has enough Pods without it.
  void remove_replaced() {
    std::set<std::string_view> replaced, leaving = names_of(plan_.remove);
    int64_t needed = wanted_;
    for (const Object& p : active_) {
      if (!ready(p) || o_.unreachable.contains(p.name()) || leaving.contains(p.name())) continue;
      replaced.insert(pods::original_of(p));
      --needed;
    }
    std::vector<Object> order = stranded_;
    sort_for_removal(&order, now_);
    // Stranded replacements count against the limit, so that they aren't created without end.
    auto keeps = std::ranges::count_if(order, [&](const Object& p) {
      return !replaced.contains(p.name()) && !o_.stranded.contains(pods::original_of(p));
    });
    for (const Object& p : order) {
      bool spare = needed <= 0 || replaced.contains(p.name()) ||
                   (!o_.stranded.contains(pods::original_of(p)) && keeps-- > needed);
      if (spare && controller_of(p)) plan_.remove.push_back(p);
    }
  }

  // A replacement preempts nothing. If it still has no node when its original is evicted, an
  // ordinary Pod takes its place.
  void renew_late_replacements() {
    if (template_has(pods::kReplacesAnnotation)) return;
    for (const Object& p : active_) {
      std::string_view original = node_of(p).empty() ? pods::original_of(p) : "";
      if (!original.empty() && !o_.stranded.contains(original) && controller_of(p))
        plan_.remove.push_back(p);
    }
  }

  void remove(size_t count) {
    std::vector<Object> candidates = active_;
    sort_for_removal(&candidates, now_);
    // After a machine's return, its Pods may not be Ready yet either.
    std::set<std::string_view> names = names_of(active_);
    std::ranges::stable_partition(candidates, [&](const Object& p) {
      return !ready(p) && names.contains(pods::original_of(p));
    });
    if (has_numbers()) std::ranges::stable_sort(candidates, std::greater(), number_of);
    candidates.resize(count);
    // A Pod that is being adopted is deleted in the next pass.
    std::erase_if(candidates, [](const Object& p) { return !controller_of(p); });
    plan_.remove = std::move(candidates);
  }

  void count() {
    const auto* labels = get(pod_meta_, &meta::v1::ObjectMeta::labels);
    // A stranded Pod counts as one with its replacement. Otherwise the pair would use up the surge
    // of a rollout.
    counts_.labelled = std::clamp<int64_t>(wanted_ - std::ssize(active_), 0, std::ssize(stranded_));
    counts_.replicas = std::ssize(active_) + counts_.labelled;
    for (const Object& p : active_) {
      auto lacks = [&](const auto* l) { return p.label(text_of(l->key())) != text_of(l->value()); };
      if (!has_any(labels, lacks)) ++counts_.labelled;
      auto since = ready_since(p);
      if (!since) continue;
      ++counts_.ready;
      if (min_ready_ == 0 || available(p, min_ready_, now_)) {
        ++counts_.available;
      } else {
        int64_t left = std::max<int64_t>(1, *since + min_ready_ - now_);
        plan_.retry_in = std::min(plan_.retry_in.value_or(left), left);
      }
    }
    count_moving();
  }

  // A Pod that still serves before a shutdown stands in for its replacement.
  void count_moving() {
    for (const Object& p : stranded_) {
      if (!ready(p) || o_.unreachable.contains(p.name()) || counts_.ready >= wanted_) continue;
      ++counts_.ready;
      if (available(p, min_ready_, now_)) ++counts_.available;
    }
  }

  void report() {
    const json::object old = part_of(o_.set, "status");
    json::object status = {{"replicas", counts_.replicas},
                           {"fullyLabeledReplicas", counts_.labelled},
                           {"readyReplicas", counts_.ready},
                           {"availableReplicas", counts_.available},
                           {"observedGeneration", o_.set.generation()}};
    // ReplicationControllers have no such field.
    if (o_.set.kind().builtin_resource() == "replicasets")
      status["terminatingReplicas"] = counts_.terminating;
    bool same = std::all_of(status.begin(), status.end(), [&](const auto& f) {
      return int_in(old, f.key()).value_or(0) == f.value().as_int64();
    });
    json::array conditions = array_in(old, "conditions");
    bool condition_changed = set_failure(&conditions);
    if (same && !condition_changed) return;
    if (condition_changed) status["conditions"] = std::move(conditions);
    int64_t ready = int_in(old, "readyReplicas").value_or(0),
            available = int_in(old, "availableReplicas").value_or(0);
    bool fewer = counts_.ready < ready || counts_.available < available;
    bool more = counts_.ready > ready || counts_.available > available;
    bool complete = counts_.available == counts_.replicas;
    plan_.urgent = condition_changed || fewer || (more && complete);
    if (more) plan_.status_wait = std::min(kMaxGrowthWait, kGrowthWait * counts_.replicas);
    plan_.status_patch = json::serialize(json::object{{"status", std::move(status)}});
  }

  bool set_failure(json::array* conditions) const {
    auto* at = std::find_if(conditions->begin(), conditions->end(), [](const json::value& c) {
      return text_in(c.as_object(), "type") == "ReplicaFailure";
    });
    if (!o_.failure || (plan_.create == 0 && plan_.remove.empty())) {
      if (at == conditions->end()) return false;
      conditions->erase(at);
      return true;
    }
    if (at != conditions->end() && text_in(at->as_object(), "message") == o_.failure->message) {
      return false;
    }
    if (at != conditions->end()) conditions->erase(at);
    conditions->push_back(json::object{{"type", "ReplicaFailure"},
                                       {"status", "True"},
                                       {"lastTransitionTime", time_text(now_)},
                                       {"reason", o_.failure->reason},
                                       {"message", o_.failure->message}});
    return true;
  }

  const Observed& o_;
  int64_t now_;
  const meta::v1::ObjectMeta* pod_meta_ = nullptr;  // of the template
  int64_t wanted_ = 1, min_ready_ = 0;
  std::vector<Object> active_, stranded_;  // no Pod is in both
  Counts counts_;
  Plan plan_;
};

}  // namespace

Plan plan(const Observed& observed, int64_t now) {
  return Planner(observed, now).run();
}

}  // namespace kubus::controllers::replicaset
