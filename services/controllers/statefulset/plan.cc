#include "services/controllers/statefulset/plan.h"

#include <algorithm>
#include <map>

#include "services/controllers/owners.h"
#include "services/controllers/pods.h"
#include "services/controllers/statefulset/members.h"
#include "services/controllers/statefulset/status.h"
#include "services/controllers/values.h"

namespace kubus::controllers::statefulset {
namespace {

namespace json = boost::json;

constexpr size_t kMaxCreated = 512;    // in one pass; the next one continues
constexpr int64_t kRecheckAfter = 10;  // seconds; the states of containers wake no controller

class Planner {
 public:
  Planner(const Observed& o, int64_t now)
      : o_(o),
        now_(now),
        spec_(object_in(o.value, "spec")),
        strategy_(object_in(spec_, "updateStrategy")),
        first_(int_in(object_in(spec_, "ordinals"), "start").value_or(0)),
        end_(first_ + int_in(spec_, "replicas").value_or(1)),
        min_ready_(int_in(spec_, "minReadySeconds").value_or(0)),
        claims_(o.set, o.value, o.claim) {}

  Plan run() {
    const json::object& status = object_in(o_.value, "status");
    int64_t collisions = int_in(status, "collisionCount").value_or(0);
    if (!o_.set.terminating()) plan_.revisions = o_.history.update(o_.revision_taken, &collisions);
    if (!o_.history.present()) {
      // The next pass uses the new revision.
      plan_.status_patch = revisions::collisions_patch(o_.value, collisions);
      plan_.urgent = true;
      return std::move(plan_);
    }
    update_ = o_.history.present();
    current_ = o_.history.find(text_in(status, "currentRevision"));
    if (!current_) current_ = update_;
    sort_pods();
    if (!o_.set.terminating()) {
      step();
      plan_.revisions.remove = o_.history.expired(o_.pods, current_);
    }
    report(collisions);
    return std::move(plan_);
  }

 private:
  // ---- state ----

  void sort_pods() {
    for (const Object& p : o_.pods) {
      auto ordinal = ordinal_of(o_.set, p.name());
      if (!ordinal) continue;
      (*ordinal >= first_ && *ordinal < end_ ? members_ : excess_)[*ordinal] = p;
    }
  }

  bool is_available(const Object& pod) const {
    return active(pod) && available(pod, min_ready_, now_);
  }
  bool is_outdated(int64_t ordinal, const Object& pod) const {
    return text_in(strategy_, "type") != "OnDelete" && ordinal >= first_ + partition() &&
           active(pod) && pod.label(revisions::kPodLabel) != update_->name();
  }
  int64_t partition() const {
    return int_in(object_in(strategy_, "rollingUpdate"), "partition").value_or(0);
  }
  // The version for a new Pod.
  const revisions::Version& version_for(int64_t ordinal) const {
    bool held_back = text_in(strategy_, "type") != "OnDelete" && ordinal < first_ + partition();
    return held_back ? *current_ : *update_;
  }

  // ---- decisions ----

  void step() {
    for (const auto& [ordinal, pod] : members_) {
      if (!pod.terminating()) claims_.keep_owners(ordinal, pod, false);
    }
    if (text_in(spec_, "podManagementPolicy") == "Parallel") {
      fill_at_once();
      for (const auto& [ordinal, pod] : excess_) remove_excess(ordinal, pod);
      update();
    } else if (fill_in_order()) {
      excess_.empty() ? update() : shrink_in_order();
    }
    plan_.create_claims = claims_.take_created();
    plan_.claim_changes = claims_.take_changes();
    // A Pod that is being adopted is deleted in the next pass.
    std::erase_if(plan_.remove, [](const Object& p) { return !controller_of(p); });
  }

  void create(int64_t ordinal) {
    if (claims_.ready_for_pod(ordinal))
      plan_.create.push_back(pod_of(o_.set, o_.value, ordinal, version_for(ordinal)));
  }

  // Deletes a finished Pod. The next pass creates another when it is gone.
  void replace(const Object& pod) {
    if (pod.terminating()) return;
    int64_t wait = o_.replace_in(pod);
    wait > 0 ? retry_in(wait) : plan_.remove.push_back(pod);
  }

  void fill_at_once() {
    size_t missing = 0;
    for (int64_t i = first_; i < end_ && missing < kMaxCreated; ++i) {
      auto at = members_.find(i);
      if (at == members_.end()) {
        ++missing;
        create(i);
      } else {
        keep(i, at->second);
      }
    }
  }

  // Repairs what a Pod that isn't ready may lack.
  void keep(int64_t ordinal, const Object& pod) {
    if (!active(pod)) return replace(pod);
    if (!ready(pod)) claims_.ready_for_pod(ordinal);
  }

  // Returns whether all Pods are available. Each waits for those before it.
  bool fill_in_order() {
    for (int64_t i = first_; i < end_; ++i) {
      auto at = members_.find(i);
      if (at == members_.end()) {
        create(i);
        return false;
      }
      const Object& pod = at->second;
      if (is_available(pod)) continue;
      keep(i, pod);
      if (is_outdated(i, pod)) replace_blocking(i, pod);
      return false;
    }
    return true;
  }

  // The update would wait forever for a broken Pod, although its template is repaired. A running
  // Pod of the established version may recover, so it is replaced only if it is the next in order.
  void replace_blocking(int64_t ordinal, const Object& pod) {
    bool established = pod.label(revisions::kPodLabel) == current_->name();
    bool last = ordinal == members_.rbegin()->first;
    if (!ready(pod) && (waits_to_start(pod) || !established || last)) {
      plan_.remove.push_back(pod);
    } else {
      retry_in(kRecheckAfter);
    }
  }

  // Deletes the last Pod, unless one before it is unavailable as well.
  void shrink_in_order() {
    const auto& [ordinal, last] = *excess_.rbegin();
    bool others_available = std::all_of(excess_.begin(), std::prev(excess_.end()),
                                        [&](const auto& e) { return is_available(e.second); });
    if (is_available(last) || others_available) remove_excess(ordinal, last);
  }

  void remove_excess(int64_t ordinal, const Object& pod) {
    if (!pod.terminating() && claims_.keep_owners(ordinal, pod, true)) plan_.remove.push_back(pod);
  }

  // Deletes outdated Pods within maxUnavailable: first those that are unavailable already, then
  // from the highest ordinal down.
  void update() {
    const json::object& rolling = object_in(strategy_, "rollingUpdate");
    int64_t wanted = end_ - first_;
    int64_t limit = std::max<int64_t>(1, share_in(rolling, "maxUnavailable", wanted, false, "1"));
    int64_t unavailable = wanted - static_cast<int64_t>(members_.size());
    std::vector<Object> broken, working;
    for (auto at = members_.rbegin(); at != members_.rend(); ++at) {
      const auto& [ordinal, pod] = *at;
      if (is_outdated(ordinal, pod)) {
        (is_available(pod) ? working : broken).push_back(pod);
      } else if (!is_available(pod)) {
        ++unavailable;
      }
    }
    broken.insert(broken.end(), working.begin(), working.end());
    int64_t room = std::clamp<int64_t>(limit - unavailable, 0, static_cast<int64_t>(broken.size()));
    plan_.remove.insert(plan_.remove.end(), broken.begin(), broken.begin() + room);
  }

  // ---- results ----

  void retry_in(int64_t seconds) {
    plan_.retry_in = std::min(plan_.retry_in.value_or(seconds), seconds);
  }

  void report(int64_t collisions) {
    for (const Object& p : o_.pods) {
      auto since = ready_since(p);
      if (since && !available(p, min_ready_, now_))
        retry_in(std::max<int64_t>(1, *since + min_ready_ - now_));
    }
    StatusOutput out =
        status_of({o_.set, o_.value, o_.pods, current_->name(), update_->name(), collisions}, now_);
    plan_.status_patch = std::move(out.patch);
    plan_.urgent = out.urgent;
  }

  const Observed& o_;
  int64_t now_;
  const json::object& spec_;
  const json::object& strategy_;
  int64_t first_, end_;  // ordinals
  int64_t min_ready_;
  ClaimPlan claims_;
  const revisions::Version* current_ = nullptr;
  const revisions::Version* update_ = nullptr;
  std::map<int64_t, Object> members_, excess_;  // by ordinal
  Plan plan_;
};

}  // namespace

Plan plan(const Observed& observed, int64_t now) {
  return Planner(observed, now).run();
}

}  // namespace kubus::controllers::statefulset
