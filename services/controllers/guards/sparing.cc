#include "services/controllers/guards/sparing.h"

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <set>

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

using inquiry::UndoStep;
using SparedAction = UndoStep::Action;

constexpr std::string_view kChangedSince = "somebody has changed it since",
                           kHoldsData = "it holds data",
                           kTakesClaim = "a claim would be deleted with it",
                           kScalesClaims = "scaling it down would delete claims",
                           kTakesOthers = "another writer's objects would be deleted with it",
                           kTakesGuard = "a Guard would be deleted with it",
                           kInUse = "an object that stays uses it";

class Sparer {
 public:
  Sparer(const SparingInput& input, std::vector<UndoStep>* steps) : in_(input), steps_(*steps) {
    for (const Object& object : input.dependents) {
      for (const auto* owner : Elements(object.meta().owner_references()))
        by_owner_.emplace(text_of(owner->uid()), &object);
    }
  }

  Status run() {
    for (UndoStep& step : steps_) {
      if (!step.conflicts.empty()) leave(&step, kChangedSince);
      if (Status s = check_later_changes(&step); !s) return s;
    }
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
    *step = inquiry::lost_step(step->key, std::string(why));
    step->revision = revision;
  }

  size_t collect_deleted() {
    for (const UndoStep& step : steps_) {
      if (step.action == SparedAction::kDelete) deleted_.insert(step.key);
      if (step.lost) left_.insert(step.key);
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
      bool reverts = text_of(e->manager()) == patch::kUndoManager || inquiry::deletes(e);
      if (guard == in_.guard && reverts) {
        *step = inquiry::nothing(std::move(*step), "it was reverted already");
        return {};
      }
      if ((guard && !reverts) || !inquiry::is_authored(e) || text_of(e->subresource()) == "status")
        continue;
      overwritten |=
          step->action == SparedAction::kPatch ? paths_overlap(*own, e) : !inquiry::is_marking(e);
    }
    if (overwritten) leave(step, kChangedSince);
    return {};
  }

  // Nobody reads an announcement here, so even a claim that is still empty stays.
  Status spare_data() {
    auto losses = inquiry::data_losses(in_.cluster, inquiry::proposals_of(steps_));
    if (!losses) return losses.error();
    for (const inquiry::DataLoss& loss : *losses) {
      for (UndoStep& step : steps_) {
        if (step.lost || std::ranges::count(loss.causes, step.key) == 0) continue;
        bool itself = step.key == loss.holder || step.key.name == loss.volume;
        leave(&step, itself                                ? kHoldsData
                     : step.action == SparedAction::kPatch ? kScalesClaims
                                                           : kTakesClaim);
      }
    }
    return {};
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
    if (inquiry::returns_with_owner(*key.kind, codec::to_value(*key.kind, dependent.bytes())) &&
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

  const SparingInput& in_;
  std::vector<UndoStep>& steps_;
  std::multimap<std::string_view, const Object*> by_owner_;
  std::set<ObjectKey> deleted_, left_;
  std::map<std::string, std::multimap<ObjectKey, ObjectKey>> users_;  // by namespace and target
};

}  // namespace

bool paths_overlap(const kit::EventView& a, const kit::EventView& b) {
  for (const std::string& one : strings_of(a->changed())) {
    if (one == "…" || one == "metadata.generation") continue;
    for (const std::string& other : strings_of(b->changed())) {
      if (field_path::within(one, other) || field_path::within(other, one)) return true;
    }
  }
  return false;
}

Status spare(const SparingInput& input, std::vector<UndoStep>* steps) {
  return Sparer(input, steps).run();
}

bool is_sparing_note(std::string_view note) {
  return std::ranges::count(std::array{kChangedSince, kHoldsData, kTakesClaim, kScalesClaims,
                                       kTakesOthers, kTakesGuard, kInUse},
                            note) > 0;
}

}  // namespace kubus::controllers::guard
