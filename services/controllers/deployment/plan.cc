#include "services/controllers/deployment/plan.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/patch/fieldset.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/guards/guards.h"
#include "services/controllers/deployment/rollout.h"
#include "services/controllers/deployment/status.h"
#include "services/controllers/deployment/tables.h"
#include "services/controllers/deployment/template.h"
#include "services/controllers/owners.h"
#include "services/controllers/template_hash.h"
#include "services/controllers/values.h"

namespace kubus::controllers::deployment {
namespace {

namespace json = boost::json;

std::string event_of(const Set& set, int64_t to) {
  return std::string(to > set.spec ? "Scaled up" : "Scaled down") + " replica set " +
         std::string(set.object.name()) + " from " + std::to_string(set.spec) + " to " +
         std::to_string(to);
}

class Planner {
 public:
  Planner(const Observed& o, int64_t now)
      : o_(o),
        now_(now),
        spec_(deployment_spec(o.deployment)),
        limits_(limits_of(o.deployment)),
        collisions_(deployment_status(o.deployment).collision_count().value_or(0)) {}

  Plan run() {
    sort_sets();
    if (!o_.deployment.terminating()) {
      bool paused = spec_.paused().value_or(false);
      if (paused || scaled()) {
        if (fresh_) annotate_fresh();
        apply(scale(limits_, fresh(), old_));
        detect_pause(paused);
        if (paused) clean_up();
      } else {
        detect_pause(false);
        roll_out();
      }
      write_changes();
    }
    report();
    return std::move(plan_);
  }

 private:
  Set* fresh() { return fresh_ ? &*fresh_ : nullptr; }

  // ---- state ----

  void sort_sets() {
    std::vector<Set> sets;
    for (const Object& s : o_.sets) sets.push_back(set_of(s));
    std::sort(sets.begin(), sets.end(), [](const Set& a, const Set& b) {
      return std::make_pair(a.created, a.object.name()) <
             std::make_pair(b.created, b.object.name());
    });
    const Set* chosen = choose_fresh(sets);
    for (Set& s : sets) {
      newest_ = std::max(newest_, s.revision);
      if (&s == chosen) {
        fresh_ = std::move(s);
      } else {
        old_.push_back(std::move(s));
      }
    }
  }

  // Returns the set of the present template. If there are several, the one with the most Pods:
  // those of the others are replaced.
  const Set* choose_fresh(const std::vector<Set>& sets) const {
    auto rank = [](const Set& s) {
      return std::tuple(s.confirmed_available(), s.spec, s.revision);
    };
    const Set* best = nullptr;
    for (const Set& s : sets) {
      if (s.object.terminating() || !has_template_of(s.object, o_.deployment)) continue;
      if (!best || rank(s) > rank(*best)) best = &s;
    }
    return best;
  }

  // Whether spec.replicas changed since the sets were annotated with it.
  bool scaled() const {
    auto differs = [&](const Set& s) {
      auto desired = s.object.annotation(kDesired);
      return s.spec > 0 && desired && leading_integer<int64_t>(*desired) != limits_.wanted;
    };
    return (fresh_ && differs(*fresh_)) || std::any_of(old_.begin(), old_.end(), differs);
  }

  bool has_old_pods() const {
    return std::any_of(old_.begin(), old_.end(),
                       [&](const Set& s) { return s.spec > 0 || o_.has_pods(s.object); });
  }

  bool has_old_replicas() const {
    return std::ranges::any_of(old_, [](const Set& s) { return s.spec > 0; });
  }
  bool is_held() const { return o_.held && !limits_.recreate && has_old_replicas(); }

  // ---- decisions ----

  void roll_out() {
    auto rejected = o_.deployment.annotation(guards::kRejectedAnnotation);
    for (Set& s : old_) s.rejected = rejected && s.object.label("pod-template-hash") == rejected;
    if (!fresh_) {
      if (!create_fresh()) return;
    } else {
      annotate_fresh();
    }
    if (limits_.recreate) {
      apply(recreate(limits_, fresh(), old_, has_old_pods()));
    } else {
      apply(is_held() ? hold(limits_, fresh(), old_) : roll(limits_, fresh(), old_));
      plan_.starts_rollout = has_old_replicas() &&
                             (event_ == RolloutEvent::kCreated || event_ == RolloutEvent::kFound);
    }
    // Until then, a rollback may need the old sets.
    if (complete(status_input())) clean_up();
  }

  // false: the name is in use; the next pass tries another.
  bool create_fresh() {
    const json::value whole = codec::to_value(o_.deployment.kind(), o_.deployment.bytes(), {},
                                              patch::FieldsForm::kOpaque);
    std::string hash =
        template_hash(json::serialize(template_of(object_in(whole, "spec"))), collisions_);
    fresh_name_ = set_name(o_.deployment, hash);
    if (o_.taken(fresh_name_)) {
      ++collisions_;
      return false;
    }
    // With the strategy Recreate, a new set starts at 0 and grows when the old ones are gone.
    int64_t replicas =
        limits_.recreate ? (has_old_pods() ? 0 : limits_.wanted) : new_set_size(limits_, 0, old_);
    if (is_held()) replicas = std::min<int64_t>(replicas, 1);
    plan_.create =
        new_set(o_.deployment, whole.as_object(), hash, replicas, limits_.max_pods(), newest_ + 1);
    plan_.event = "Scaled up replica set " + fresh_name_ + " from 0 to " + std::to_string(replicas);
    revision_ = newest_ + 1;
    event_ = RolloutEvent::kCreated;
    return true;
  }

  // The set of the present template gets the highest revision, also after a rollback.
  void annotate_fresh() {
    fresh_name_ = std::string(fresh_->object.name());
    revision_ = fresh_->revision;
    bool newest = std::all_of(old_.begin(), old_.end(),
                              [&](const Set& s) { return s.revision < fresh_->revision; });
    if (!newest) {
      revision_ = newest_ + 1;
      std::string history(fresh_->object.annotation(kRevisionHistory).value_or(""));
      if (fresh_->revision > 0) {
        history += (history.empty() ? "" : ",") + std::to_string(fresh_->revision);
        annotate(*fresh_, kRevisionHistory, history);
      }
      annotate(*fresh_, kRevision, std::to_string(revision_));
      event_ = RolloutEvent::kFound;
    }
    int64_t min_ready = spec_.min_ready_seconds().value_or(0);
    if (min_ready != spec_of_set(fresh_->object).min_ready_seconds().value_or(0))
      changes_of(*fresh_).min_ready = min_ready;
    for (const auto* a : Elements(o_.deployment.meta().annotations())) {
      if (inherited(text_of(a->key())) && a->value())
        annotate(*fresh_, text_of(a->key()), text_of(a->value()));
    }
  }

  void annotate(const Set& set, std::string_view key, std::string_view text) {
    if (set.object.annotation(key) == text) return;
    changes_of(set).annotations[key] = text;
  }

  void apply(const std::vector<Target>& targets) {
    for (const Target& w : targets) {
      if (w.replicas == w.set->spec) continue;
      changes_of(*w.set).replicas = w.replicas;
    }
    auto annotated = [&](const Set& s) {
      if (s.spec == 0 && !changes_.count(std::string(s.object.name()))) return;
      annotate(s, kDesired, std::to_string(limits_.wanted));
      annotate(s, kMaxReplicas, std::to_string(limits_.max_pods()));
    };
    if (fresh_) annotated(*fresh_);
    for (const Set& s : old_) annotated(s);
  }

  // Deletes the oldest sets beyond revisionHistoryLimit, except those in use.
  void clean_up() {
    auto keep = static_cast<size_t>(spec_.revision_history_limit().value_or(10));
    std::vector<const Set*> history;
    for (const Set& s : old_) {
      if (!s.object.terminating() && controller_of(s.object)) history.push_back(&s);
    }
    std::sort(history.begin(), history.end(),
              [](const Set* a, const Set* b) { return a->revision < b->revision; });
    for (size_t i = 0; i + keep < history.size(); ++i) {
      if (!in_use(*history[i])) plan_.remove.push_back(history[i]->object);
    }
  }

  bool in_use(const Set& s) const {
    int64_t observed = status_of_set(s.object).observed_generation().value_or(0);
    // With Recreate, the new Pods wait for the terminating ones of this set.
    return s.spec > 0 || s.replicas > 0 || observed < s.object.generation() ||
           changes_.contains(std::string(s.object.name())) ||
           (limits_.recreate && o_.has_pods(s.object));
  }

  void detect_pause(bool paused) {
    bool annotated = has_any(deployment_status(o_.deployment).conditions(), [](const auto* c) {
      return text_of(c->reason()) == "DeploymentPaused";
    });
    if (paused && !annotated) event_ = RolloutEvent::kPaused;
    if (!paused && annotated && event_ == RolloutEvent::kNone) event_ = RolloutEvent::kResumed;
  }

  // ---- results ----

  struct Pending {
    const Set* set = nullptr;
    std::optional<int64_t> replicas, min_ready;
    json::object annotations;
  };

  Pending& changes_of(const Set& set) {
    Pending& p = changes_[std::string(set.object.name())];
    p.set = &set;
    return p;
  }

  void write_changes() {
    for (auto& [name, p] : changes_) {
      json::object patch;
      if (!p.annotations.empty()) {
        patch["metadata"] = json::object{{"annotations", std::move(p.annotations)}};
      }
      std::string event;
      if (p.replicas) {
        patch["spec"] = json::object{{"replicas", *p.replicas}};
        event = event_of(*p.set, *p.replicas);
      }
      if (p.min_ready) make_object(patch, "spec")["minReadySeconds"] = *p.min_ready;
      plan_.changes.push_back({p.set->object, json::serialize(patch), std::move(event)});
    }
    if (revision_ > 0 && o_.deployment.annotation(kRevision) != std::to_string(revision_)) {
      plan_.metadata_patch = json::serialize(json::object{
          {"metadata",
           json::object{{"annotations", json::object{{kRevision, std::to_string(revision_)}}}}}});
    }
  }

  StatusInput status_input() {
    return {o_.deployment, limits_, fresh(), old_, event_, fresh_name_, collisions_, is_held()};
  }

  void report() {
    if (fresh_ && fresh_name_.empty()) fresh_name_ = std::string(fresh_->object.name());
    StatusOutput out = status_of(status_input(), now_);
    plan_.status_patch = std::move(out.patch);
    plan_.urgent = out.urgent;
    plan_.retry_in = out.retry_in;
  }

  const Observed& o_;
  int64_t now_;
  const apps::v1::DeploymentSpec& spec_;
  Limits limits_;
  int64_t collisions_;
  std::optional<Set> fresh_;
  std::vector<Set> old_;  // by age
  int64_t newest_ = 0, revision_ = 0;
  std::string fresh_name_;
  std::map<std::string, Pending> changes_;
  RolloutEvent event_ = RolloutEvent::kNone;
  Plan plan_;
};

}  // namespace

Set set_of(const Object& object) {
  Set out;
  out.object = object;
  const auto& status = status_of_set(object);
  out.spec = spec_of_set(object).replicas().value_or(1);
  out.replicas = status.replicas().value_or(0);
  out.ready = status.ready_replicas().value_or(0);
  out.available = status.available_replicas().value_or(0);
  out.terminating = status.terminating_replicas().value_or(0);
  out.revision = leading_integer<int64_t>(object.annotation(kRevision).value_or(""));
  out.created = object.meta().creation_timestamp().value_or(0);
  return out;
}

Plan plan(const Observed& observed, int64_t now) {
  return Planner(observed, now).run();
}

}  // namespace kubus::controllers::deployment
