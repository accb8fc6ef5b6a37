#include "services/controllers/guards/exemptions.h"

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <set>

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/field_path.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/lib/object_meta.h"
#include "schemas/lib/patch/rollback.h"
#include "services/common/kinds/guards/guards.h"
#include "services/history/inquiry/people.h"
#include "services/history/references/references.h"
#include "services/history/undo/data.h"
#include "services/history/undo/later_work.h"
#include "services/history/undo/request.h"

namespace kubus::controllers::guard {
namespace {

using undo::UndoStep;
using verdict::dependent_objects;
using verdict::key_of_change;
using SparedAction = UndoStep::Action;

constexpr std::string_view kChangedSince = "somebody has changed it since",
                           kHoldsData = "it holds data",
                           kLowersLimit = "a lower limit would delete data",
                           kTakesClaim = "a claim would be deleted with it",
                           kScalesClaims =
                               "its replicas, because scaling it down would delete claims",
                           kTakesOthers = "another writer's objects would be deleted with it",
                           kTakesGuard = "a Guard would be deleted with it",
                           kInUse = "an object that stays uses it",
                           kUsesLeft =
                               "it reads configuration that another guarded command has changed",
                           kBuiltOn = "a later guarded command has built on it",
                           kScaledSince = "its replicas, because they were changed since",
                           kFieldsRefused = "a field that can't return",
                           kNotStanding = "a standing guard doesn't revert such a change";
constexpr std::string_view kReplicas = "spec.replicas";

class Sparer {
 public:
  Sparer(const ExemptionInput& input, std::vector<UndoStep>* steps) : in_(input), steps_(*steps) {
    for (const Object& object : input.dependents) {
      for (const auto* owner : Elements(object.meta().owner_references()))
        by_owner_.emplace(text_of(owner->uid()), &object);
    }
  }

  Status run() {
    for (UndoStep& step : steps_) {
      if (in_.revertible && !in_.revertible->contains(step.key) &&
          step.action != SparedAction::kNothing)
        leave(&step, kNotStanding);
      if (std::erase(step.conflicts, kReplicas) > 0) leave_field(&step, "replicas", kScaledSince);
      if (Status s = check_later_changes(&step); !s) return s;
      if (!step.conflicts.empty()) leave(&step, kChangedSince);
      leave_refused_fields(&step);
      auto needs = [&](const ObjectKey& workload) {
        return workload == step.key || in_.watched.at(workload).named.contains(step.key);
      };
      if (!in_.only.empty() && step.action != SparedAction::kNothing &&
          std::ranges::none_of(in_.only, needs))
        leave(&step, kBuiltOn);
    }
    if (Status s = find_released_readers(); !s) return s;
    keep_releases_whole();
    if (Status s = spare_data(); !s) return s;
    // An object that stays can keep its owner and what it uses.
    for (size_t before = SIZE_MAX; deleted_.size() != before;) {
      before = before == SIZE_MAX ? collect_deleted() : deleted_.size();
      if (Status s = check_deletions(); !s) return s;
    }
    return {};
  }

 private:
  void leave(UndoStep* step, std::string_view why) {
    deleted_.erase(step->key);
    left_.insert(step->key);
    Revision revision = step->revision;
    *step = undo::lost_step(step->key, std::string(why));
    step->revision = revision;
  }

  static void leave_field(UndoStep* step, std::string_view field, std::string_view why) {
    if (step->action != SparedAction::kPatch) return;
    boost::json::object& body = step->body.as_object();
    make_object(body, "spec").erase(field);
    if (object_in(body, "spec").empty()) body.erase("spec");
    step->lost = true;
    step->note = why;
    if (body.empty()) *step = undo::nothing(std::move(*step), std::string(why));
  }

  Status try_patch(const ObjectKey& key, const boost::json::value& patch) {
    wire::RequestT request =
        kit::merge_patch_request(key, boost::json::serialize(patch), {.return_object = false});
    request.dry_run = true;
    auto answer = in_.writer.call(std::move(request));
    return answer ? Status() : answer.error();
  }

  // A claim can't shrink, for example. The store refuses a patch as a whole, so this tries each
  // field of the spec alone. The command's own reviewers would spoil these trials.
  void leave_refused_fields(UndoStep* step) {
    boost::json::object spec = object_in(step->body, "spec");
    if (step->action != SparedAction::kPatch || spec.size() < 2 ||
        std::ranges::any_of(in_.command,
                            [](const auto& e) { return verdict::is_admission_kind(*e.kind()); }))
      return;
    auto is_refusal = [](const Status& s) {
      return !s && (s.error().code == Code::kInvalid || s.error().code == Code::kForbidden ||
                    s.error().code == Code::kBadRequest);
    };
    if (!is_refusal(try_patch(step->key, step->body))) return;
    std::vector<std::string> refused;
    for (const auto& [field, value] : spec) {
      boost::json::object alone;
      make_object(alone, "spec")[field] = value;
      if (is_refusal(try_patch(step->key, alone))) refused.emplace_back(field);
    }
    if (refused.size() == spec.size()) return;
    if (std::ranges::count(refused, "template") > 0) left_.insert(step->key);
    for (const std::string& field : refused) leave_field(step, field, kFieldsRefused);
  }

  // A later guarded command may have given new Pods to a workload that this one only restarted.
  Status find_released_readers() {
    // Without a confirmation, nothing may stay.
    if (in_.unconfirmed) return {};
    for (const auto& [key, watched] : in_.watched) {
      if (watched.configuration.empty() || watched.changed) continue;
      auto later = inquiry::versions_of(in_.cluster, key, {.after = in_.command.back().revision()});
      if (!later) return later.error();
      auto releases = [&](const kit::EventView& e) {
        return std::ranges::any_of(strings_of(e->changed()),
                                   [](const std::string& path) {
                                     return path.starts_with("spec.template.spec");
                                   }) &&
               !is_taken_back(e, std::nullopt) && is_guarded(e);
      };
      if (std::ranges::any_of(*later, releases)) left_.insert(key);
    }
    return {};
  }

  // A workload and its configuration return together, or the result is a release that nobody made.
  void keep_releases_whole() {
    for (size_t before = 0; std::exchange(before, left_.size()) != left_.size();) {
      for (UndoStep& step : steps_) {
        auto watched = in_.watched.find(step.key);
        if (step.action == SparedAction::kPatch && watched != in_.watched.end() &&
            std::ranges::any_of(watched->second.configuration,
                                [&](const ObjectKey& read) { return released_.contains(read); }))
          leave(&step, kUsesLeft);
        auto reads = [&](const auto& one) {
          return left_.contains(one.first) && one.second.configuration.contains(step.key);
        };
        if (step.action == SparedAction::kPatch && std::ranges::any_of(in_.watched, reads))
          leave(&step, kInUse);
      }
    }
  }

  // Whether the event belongs to a later guarded command that has been reverted, or to that revert.
  bool is_taken_back(const kit::EventView& event, const std::optional<ObjectKey>& guard) const {
    return std::ranges::any_of(in_.succession.reverted, [&](const auto& one) {
      return guard == one.first || std::ranges::binary_search(one.second, event.revision().value());
    });
  }

  bool is_guarded(const kit::EventView& event) const {
    return std::ranges::any_of(in_.dependents, [&](const Object& guard) {
      return guard.kind() == guards::kind() && read_guard(guard).covers(event.revision());
    });
  }

  size_t collect_deleted() {
    for (const UndoStep& step : steps_) {
      if (step.action == SparedAction::kDelete) deleted_.insert(step.key);
      if (step.lost && step.action != SparedAction::kPatch) left_.insert(step.key);
    }
    return deleted_.size();
  }

  // The undo compares values, so it doesn't see that somebody has written the same value again, or
  // has edited an object that the command created.
  Status check_later_changes(UndoStep* step) {
    if (step->action == SparedAction::kNothing) return {};
    auto own = std::ranges::find(in_.command, step->key, key_of_change);
    if (own == in_.command.end()) return {};
    auto later =
        inquiry::versions_of(in_.writer, step->key, {.after = in_.command.back().revision()});
    if (!later) return later.error();
    bool overwritten = false;
    for (const kit::EventView& e : *later) {
      auto guard = guards::guard_behind(text_of(e->actor()), text_of(e->source()));
      bool reverts = text_of(e->manager()) == patch::kUndoManager || undo::deletes(e);
      if (guard == in_.guard && reverts) {
        *step = undo::nothing(std::move(*step), "it was reverted already");
        return {};
      }
      if ((guard && !reverts) || !inquiry::is_authored(e) || text_of(e->subresource()) == "status")
        continue;
      if (is_taken_back(e, guard)) continue;
      bool patches = step->action == SparedAction::kPatch;
      // Whoever ends the command's pause only lets its release begin.
      if (patches && !paths_overlap(*own, e, "spec.paused")) continue;
      if (patches && !paths_overlap(*own, e, kReplicas)) {
        leave_field(step, "replicas", kScaledSince);
        if (step->action == SparedAction::kNothing) return {};
      } else if (patches || !undo::is_marking(e)) {
        overwritten = true;
        if (is_guarded(e)) released_.insert(step->key);
      }
    }
    if (overwritten) leave(step, kChangedSince);
    return {};
  }

  // Nobody reads an announcement here, so even a claim that is still empty stays.
  Status spare_data() {
    auto losses = inquiry::data_losses(in_.cluster, undo::proposals_of(steps_));
    if (!losses) return losses.error();
    for (const inquiry::DataLoss& loss : *losses) {
      for (UndoStep& step : steps_) {
        if (step.action == SparedAction::kNothing || std::ranges::count(loss.causes, step.key) == 0)
          continue;
        // The other settings must return: they may have locked their writer out.
        for (const std::string& limit : loss.limits) leave_field(&step, limit, kLowersLimit);
        if (!loss.limits.empty()) continue;
        bool itself = step.key == loss.holder || step.key.name == loss.volume;
        if (!itself && step.action == SparedAction::kPatch) {
          leave_replicas(&step);
        } else {
          leave(&step, itself ? kHoldsData : kTakesClaim);
        }
      }
    }
    return {};
  }

  // The rest of the patch goes on only if it destroys nothing by itself.
  void leave_replicas(UndoStep* step) {
    leave_field(step, "replicas", kScalesClaims);
    auto losses = inquiry::data_losses(in_.cluster, undo::proposals_of({*step}));
    if (!losses || !losses->empty()) leave(step, kTakesClaim);
  }

  Status check_deletions() {
    for (UndoStep& step : steps_) {
      if (step.action != SparedAction::kDelete) continue;
      auto why = obstacle_to_deleting(step);
      if (!why) return why.error();
      if (!why->empty()) leave(&step, *why);
    }
    return {};
  }

  // Returns "" if there is none.
  Result<std::string_view> obstacle_to_deleting(const UndoStep& step) {
    std::string_view resource = step.key.kind->builtin_resource();
    for (const Object& object : in_.dependents) {
      if (resource != "namespaces") break;
      if (object.ns() != step.key.name) continue;
      if (object.kind() == guards::kind()) return kTakesGuard;
      if (has_owner_outside(object)) return kTakesOthers;
    }
    auto used = is_used(step.key);
    if (!used) return used.error();
    if (*used) return kInUse;
    return obstacle_among_dependents(step.uid);
  }

  // The undo counts every object with an owner as a product of the namespace's other objects.
  bool has_owner_outside(const Object& object) const {
    for (const auto* owner : Elements(object.meta().owner_references())) {
      const schema::KindInfo* kind =
          kind_of_owner(in_.cluster.kinds(), text_of(owner->api_version()), text_of(owner->kind()));
      if (kind != nullptr && !kind->namespaced &&
          !deleted_.contains({kind, "", string_of(owner->name())}))
        return !deleted_.contains(object.key());
    }
    return false;
  }

  Result<std::string_view> obstacle_among_dependents(std::string_view uid) {
    std::set<std::string_view> seen{uid};
    for (std::vector<std::string_view> open{uid}; !open.empty();) {
      auto [first, end] = by_owner_.equal_range(open.back());
      open.pop_back();
      for (auto at = first; at != end; ++at) {
        const Object& dependent = *at->second;
        auto foreign = is_foreign(dependent);
        if (!foreign) return foreign.error();
        if (*foreign) return kTakesOthers;
        if (seen.insert(dependent.uid()).second) open.push_back(dependent.uid());
      }
    }
    return std::string_view();
  }

  // Whether a dependent is more than the product of its owner's controller.
  Result<bool> is_foreign(const Object& dependent) {
    ObjectKey key = dependent.key();
    if (deleted_.contains(key)) return false;
    if (left_.contains(key) || controller_reference(dependent) == nullptr) return true;
    if (undo::returns_with_owner(*key.kind, codec::to_value(*key.kind, dependent.bytes())) &&
        !key.kind->custom)
      return false;
    auto versions = inquiry::versions_of(in_.cluster, key, {});
    if (!versions) return versions.error();
    return std::ranges::any_of(*versions, [&](const kit::EventView& e) {
      return text_of(e->uid()) == dependent.uid() && inquiry::by_person(e);
    });
  }

  // Objects that named it right after the command return to a state without it.
  Result<bool> is_used(const ObjectKey& target) {
    auto [users, is_new] = users_.try_emplace(target.ns);
    if (is_new) {
      auto objects = dependent_objects(in_.writer, target.ns, Revision());
      if (!objects) return objects.error();
      for (const auto& [key, object] : *objects) {
        for (references::Reference& reference : references::references_of(*key.kind, object))
          users->second.emplace(std::move(reference.target), key);
      }
    }
    auto [first, end] = users->second.equal_range(target);
    return std::any_of(first, end, [&](const auto& use) {
      auto watched = in_.watched.find(use.second);
      bool named = watched != in_.watched.end() && watched->second.named.contains(target);
      return left_.contains(use.second) || (!named && !deleted_.contains(use.second));
    });
  }

  const ExemptionInput& in_;
  std::vector<UndoStep>& steps_;
  std::multimap<std::string_view, const Object*> by_owner_;
  std::set<ObjectKey> deleted_, left_;
  std::set<ObjectKey> released_;  // left, because a later guarded command has changed them
  std::map<std::string, std::multimap<ObjectKey, ObjectKey>> users_;  // by namespace and target
};

}  // namespace

bool paths_overlap(const kit::EventView& a, const kit::EventView& b, std::string_view except) {
  for (const std::string& one : strings_of(a->changed())) {
    if (one == "…" || one == "metadata.generation" || one == except) continue;
    for (const std::string& other : strings_of(b->changed())) {
      if (field_path::within(one, other) || field_path::within(other, one)) return true;
    }
  }
  return false;
}

Status exempt(const ExemptionInput& input, std::vector<UndoStep>* steps) {
  return Sparer(input, steps).run();
}

bool is_exemption_note(std::string_view note) {
  return std::ranges::count(std::array{kChangedSince, kHoldsData, kTakesClaim, kScalesClaims,
                                       kTakesOthers, kTakesGuard, kInUse, kUsesLeft, kBuiltOn,
                                       kScaledSince, kFieldsRefused, kNotStanding},
                            note) > 0;
}

}  // namespace kubus::controllers::guard
