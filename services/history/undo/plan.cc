#include "services/history/undo/plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <set>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/schema/custom_info.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/inquiry/people.h"
#include "services/history/references/references.h"
#include "services/history/undo/content.h"
#include "services/history/undo/data.h"
#include "services/history/undo/images.h"
#include "services/history/undo/later_work.h"
#include "services/history/undo/owners.h"
#include "services/history/undo/past.h"
#include "services/history/undo/revert.h"
#include "services/history/undo/volumes.h"

namespace kubus::undo {
namespace {

namespace json = boost::json;

ObjectKey changed_key(const kit::EventView& e) {
  return {e.kind(), string_of(e->namespace_()), string_of(e->name())};
}

bool changes_owners_of_claim(const kit::EventView& e) {
  return e.builtin_resource() == "persistentvolumeclaims" &&
         e->type() == wire::EventType::Modified && e->changed() != nullptr &&
         std::any_of(e->changed()->begin(), e->changed()->end(), [](const auto* path) {
           return text_of(path).starts_with("metadata.ownerReferences");
         });
}

struct Deletions {
  Revision before;
  DeletedObjects objects;
};

class Planner {
 public:
  Planner(inquiry::Source& source, UndoPlan* plan)
      : source_(source), plan_(*plan), start_(plan->request.front().revision().value() - 1) {}

  Status run(const UndoReview& review = {}) {
    // Edits come late: searching for dependents takes a request for each kind, and any change of an
    // edited object after it was read outdates the plan.
    for (auto stage : {&Planner::find_namespaces, &Planner::find_changes, &Planner::add_deletions,
                       &Planner::add_content, &Planner::add_instances, &Planner::add_dependents,
                       &Planner::add_claims, &Planner::add_edits, &Planner::add_rollouts,
                       &Planner::add_missing_needs}) {
      if (Status s = (this->*stage)(); !s) return s;
    }
    for (UndoStep& step : plan_.steps) {
      if (Status s = link_owners(source_, &step); !s) return s;
    }
    if (Status s = review ? review(&plan_.steps) : Status(); !s) return s;
    for (const UndoStep& step : plan_.steps) plan_.conflicts |= !step.conflicts.empty();
    if (Status s = spare_namespaces(source_, &plan_.steps); !s) return s;
    if (Status s = spare_definitions(source_, &plan_.steps); !s) return s;
    if (Status s = plan_volumes(source_, &plan_.steps); !s) return s;
    if (Status s = note_lost_images(source_, &plan_.steps); !s) return s;
    plan_.steps = ordered(std::move(plan_.steps));
    return review ? Status() : add_data_losses();  // a review spares the data
  }

 private:
  Status add_data_losses() {
    auto losses = inquiry::data_losses(source_, proposals_of(plan_.steps));
    if (!losses) return losses.error();
    for (const inquiry::DataLoss& loss : *losses) {
      if (loss.destroys()) plan_.data_losses.push_back(loss.text());
    }
    return {};
  }

  bool of_author() const { return plan_.scope == UndoScope::kAuthor; }

  // Whether the change deletes an object that existed before the first change.
  bool deletes_older(const kit::EventView& e) const {
    return deletes(e) &&
           std::ranges::find(plan_.request, changed_key(e), changed_key)->event().type() !=
               wire::EventType::Added;
  }

  // Dependents return as they were before the command. An author's deletions can be days apart, so
  // those that are close in time count as one command.
  DeletedObjects& deleted_with(const kit::EventView& deletion, Revision before) {
    constexpr int64_t kCloseNs = 10'000'000'000;
    Deletions& group = deletions_[of_author() ? deletion->time() / kCloseNs : 0];
    if (!of_author()) before = start_ = std::min(start_, before);
    group.before = group.before ? std::min(group.before, before) : before;
    return group.objects;
  }

  Status find_namespaces() {
    for (const kit::EventView& e : plan_.request) {
      if (e.builtin_resource() != "namespaces" || !deletes_older(e)) continue;
      auto at = before_deletion(source_, changed_key(e), e.revision());
      if (!at) return at.error();
      namespaces_.emplace(string_of(e->name()), *at);
    }
    return {};
  }

  // The effects add what controllers did beyond the owners' rules, such as evicting a bare Pod.
  Status find_changes() {
    if (Status s = take(plan_.request, true); !s) return s;
    std::vector<uint64_t> own;
    // A trace is limited, and each node can have evicted many Pods.
    std::vector<std::vector<uint64_t>> starts(1);
    for (const kit::EventView& e : plan_.request) {
      own.push_back(e.revision().value());
      (e.builtin_resource() == "nodes" ? starts.emplace_back() : starts.front())
          .push_back(own.back());
    }
    std::set<uint64_t> seen(own.begin(), own.end());
    inquiry::Events effects;
    for (const auto& revisions : starts) {
      auto found = inquiry::trace(source_, revisions, {.effects = true});
      if (!found) return found.error();
      std::ranges::copy_if(*found, std::back_inserter(effects), [&](const kit::EventView& e) {
        return seen.insert(e.revision().value()).second;
      });
    }
    std::ranges::sort(effects, {}, &kit::EventView::revision);
    std::ranges::copy_if(effects, std::back_inserter(adopted_claims_), changes_owners_of_claim);
    return take(effects, false);
  }

  // Sorts changes into those to undo and those that need no step.
  Status take(inquiry::Events events, bool direct) {
    std::erase_if(events, [&](const kit::EventView& e) {
      auto deleted = namespaces_.find(string_of(e->namespace_()));
      return deleted != namespaces_.end() && e.revision() > deleted->second;
    });
    // Owners matter only where an object comes or goes.
    std::vector<uint64_t> wanted;
    for (const kit::EventView& e : events) {
      if ((e->type() == wire::EventType::Added || deletes(e)) && !is_record(e.builtin_resource()))
        wanted.push_back(e.revision().value());
    }
    auto full = inquiry::events_with_objects(source_, wanted);
    if (!full) return full.error();
    auto next = full->begin();
    for (const kit::EventView& e : events) {
      if (e.kind() == nullptr) return Error(Code::kBadRequest, unknown_resource(e));
      bool has_object = next != full->end() && next->revision() == e.revision();
      std::string handling = handled_elsewhere(has_object ? *next++ : e, direct);
      if (!handling.empty()) {
        plan_.consequences.push_back({e, std::move(handling)});
        continue;
      }
      auto [at, is_new] = index_.emplace(changed_key(e), changes_.size());
      if (is_new) changes_.emplace_back();
      changes_[at->second].push_back(e);
    }
    return {};
  }

  static std::string unknown_resource(const kit::EventView& e) {
    return "this program doesn't know the resource " + string_of(e->resource()) +
           "; use the release of the cluster";
  }

  Status add_deletions() {
    for (inquiry::Events& changes : changes_)
      std::ranges::sort(changes, {}, &kit::EventView::revision);
    plan_.steps.resize(changes_.size());
    return add_changes(true);
  }

  Status add_edits() { return add_changes(false); }  // creations too

  Status add_changes(bool deletions) {
    for (size_t i = 0; i < changes_.size(); ++i) {
      if (deletes(changes_[i].back()) != deletions) continue;
      auto step = step_of(changes_[i]);
      if (!step) return step.error();
      plan_.steps[i] = *std::move(step);
    }
    return {};
  }

  // Combines the changes of one object to a step.
  Result<UndoStep> step_of(const inquiry::Events& changes) {
    const kit::EventView &first = changes.front(), &last = changes.back();
    ChangedObject t;
    t.key = changed_key(first);
    if (text_of(first->subresource()) == "approval")
      return lost_step(t.key, "an approval or denial is final");
    if (first->type() != wire::EventType::Added) {
      Result<Revision> at = Revision(first.revision().value() - 1);
      if (deletes(first)) at = before_deletion(source_, t.key, first.revision());
      if (!at) return at.error();
      auto before = restorable_value(source_, t.key, *at);
      if (!before) return lost_or_error(t.key, before.error());
      t.before = *std::move(before);
      if (deletes(last) && !t.before.is_null()) {
        if (of_author()) at = before_deletion(source_, t.key, last.revision());
        if (!at) return at.error();
        deleted_with(last, *at).emplace(metadata_text(t.before, "uid"), t.key);
      }
    }
    std::vector<std::string> conflicts;
    if (Status s = of_author() ? keep_others_changes(changes, &t, &conflicts) : Status(); !s)
      return lost_or_error(t.key, s.error());
    if (last->type() != wire::EventType::Deleted &&
        !(of_author() && namespaces_.contains(t.key.ns))) {
      auto after = past_value(source_, t.key, last.revision());
      if (!after) return lost_or_error(t.key, after.error());
      t.after = *std::move(after);
    }
    if (!t.before.is_null() && !deletes(last) &&
        needs_conversion(t.key,
                         {Revision(first.revision().value() - 1), last.revision(), Revision()})) {
      return lost_step(t.key,
                       "it has been converted to another version; apply the output of `kubus get "
                       "--at` with kubectl");
    }
    json::value before = t.before, after = t.after;
    auto step = plan_against_present(source_, std::move(t));
    if (step && step->action == UndoStep::Action::kPatch) note_needs(step->key, before, after);
    if (step && text_of(last->subresource()) == "resize") step->subresource = "resize";
    if (step) step->conflicts.insert(step->conflicts.end(), conflicts.begin(), conflicts.end());
    if (step && step->action == UndoStep::Action::kDelete) {
      if (Status s = add_later_work(source_, first, &*step); !s)
        return lost_or_error(step->key, s.error());
    }
    return step;
  }

  // Adds to `before` what others wrote between the changes, so that the step leaves it as it is.
  Status keep_others_changes(const inquiry::Events& changes, ChangedObject* t,
                             std::vector<std::string>* conflicts) {
    std::vector<std::pair<Revision, Revision>> gaps;
    for (size_t i = 1; i < changes.size(); ++i) {
      // What follows the start of a deletion only completes it.
      bool ended =
          deletes(changes[i - 1]) && (changes[i]->type() == wire::EventType::Added ||
                                      text_of(changes[i]->uid()) == text_of(changes[i - 1]->uid()));
      if (!ended && changes[i]->previous_object() != changes[i - 1]->revision())
        gaps.emplace_back(changes[i - 1].revision(), Revision(changes[i]->revision() - 1));
    }
    if (auto ns = namespaces_.find(t->key.ns); ns != namespaces_.end() && !deletes(changes.back()))
      gaps.emplace_back(changes.back().revision(), ns->second);
    for (auto [from, to] : gaps) {
      auto start = past_value(source_, t->key, from), end = restorable_value(source_, t->key, to);
      if (!start || !end) return (start ? end : start).error();
      if (metadata_text(*start, "uid") != metadata_text(*end, "uid")) {
        t->before = *std::move(end);  // others deleted or replaced it, with the earlier changes
        conflicts->clear();
      } else if (!t->before.is_null() && !end->is_null()) {
        inquiry::Reverted kept = inquiry::revert(*t->key.kind->type, *end, *start, t->before);
        t->before = std::move(kept.value);
        conflicts->insert(conflicts->end(), kept.conflicts.begin(), kept.conflicts.end());
      }
    }
    return {};
  }

  // Whether the object's fields at these revisions belong to versions that only a webhook converts.
  bool needs_conversion(const ObjectKey& key, std::initializer_list<Revision> revisions) {
    const schema::KindInfo* kind = source_.kinds().by_number(key.kind->number);
    if (kind == nullptr || !kind->custom || !kind->custom->conversion) return false;
    std::set<std::string> versions;
    for (Revision at : revisions) {
      if (auto found = inquiry::read_objects(source_, {kind, key.ns, {key.name}}, "", "", at))
        versions.insert(found->front().api_version());
    }
    return versions.size() > 1;
  }

  void note_needs(const ObjectKey& key, const json::value& before, const json::value& after) {
    if (!before.is_object() || !after.is_object()) return;
    auto kept = references::references_of(*key.kind, after.get_object(), source_.kinds());
    for (references::Reference& one :
         references::references_of(*key.kind, before.get_object(), source_.kinds())) {
      if (std::ranges::count(kept, one.target, &references::Reference::target) == 0)
        needs_.emplace(std::move(one.target), key);
    }
  }

  // A restored field may name an object that another command has deleted since.
  Status add_missing_needs() {
    for (const auto& [needed, user] : needs_) {
      if (index_.contains(needed) || needed.name.empty()) continue;
      auto now = inquiry::current_value(source_, needed);
      if (!now || !now->is_null()) continue;
      auto then = past_value(source_, needed, start_);
      if (!then || then->is_null()) continue;
      plan_.steps.push_back(lost_step(
          needed,
          fmt::format("{} needs it, but another command deleted it; `kubus undo {}` brings it back",
                      inquiry::typed_name(*user.kind, user.name),
                      inquiry::typed_name(*needed.kind, needed.name))));
    }
    return {};
  }

  void add(std::vector<UndoStep> steps) {
    for (UndoStep& step : steps) {
      if (index_.emplace(step.key, 0).second) plan_.steps.push_back(std::move(step));
    }
  }

  // The content isn't taken from the effects of the request: a timer ends a chain of causes.
  Status add_content() {
    for (const auto& [name, at] : namespaces_) {
      ObjectKey key{&schema::builtin_kind("", "namespaces"), "", name};
      if (auto now = inquiry::read_object(source_, key); now && now->terminating())
        continue;  // its step says so
      auto content = plan_content(source_, name, at);
      if (!content) return content.error();
      add(*std::move(content));
    }
    return {};
  }

  // The objects that went with their definition.
  Status add_instances() {
    for (const kit::EventView& e : plan_.request) {
      ObjectKey key = changed_key(e);
      if (!is_definition(key) || !deletes_older(e)) continue;
      if (auto now = inquiry::read_object(source_, key); now && now->terminating())
        continue;  // its step says so
      auto at = before_deletion(source_, key, e.revision());
      if (!at) return at.error();
      auto objects = instances_of(source_, key, *at);
      if (!objects) {
        auto lost = lost_or_error(key, objects.error());
        if (!lost) return lost.error();
        plan_.steps.push_back(
            lost_step(key, fmt::format("its objects don't return: {}", lost->note)));
        continue;
      }
      std::erase_if(*objects, [](const Object& o) {
        return returns_with_owner(o.kind(), codec::to_value(o.kind(), o.bytes()));
      });
      for (const Object& object : *objects)
        deleted_with(e, *at).emplace(object.uid(), object.key());
      auto steps = plan_return(source_, *objects);
      if (!steps) return steps.error();
      add(*std::move(steps));
    }
    return {};
  }

  Status add_dependents() {
    for (const auto& [time, group] : deletions_) {
      if (is_compacted(source_, group.before)) {
        plan_.has_old_deletion = true;
        continue;
      }
      std::vector<std::string> unchecked;
      auto steps = plan_dependents(source_, group.objects, group.before, &unchecked);
      if (!steps) return steps.error();
      add(*std::move(steps));
      for (const std::string& one : unchecked) {
        if (std::ranges::count(plan_.unchecked, one) == 0) plan_.unchecked.push_back(one);
      }
    }
    return {};
  }

  // A StatefulSet that scales down may hand its claims to the Pods, which take them along.
  Status add_claims() {
    for (const kit::EventView& e : adopted_claims_) {
      ChangedObject t{changed_key(e), nullptr, nullptr, nullptr};
      auto after = past_value(source_, t.key, e.revision());
      if (after && !returns_with_owner(*t.key.kind, *after)) continue;
      auto before = restorable_value(source_, t.key, Revision(e.revision().value() - 1));
      if (before) t.before = *before;
      auto step = before ? plan_against_present(source_, t) : lost_or_error(t.key, before.error());
      if (!step) return step.error();
      add({*std::move(step)});
    }
    return {};
  }

  Status add_rollouts() {
    std::set<std::string> namespaces;
    for (const UndoStep& step : plan_.steps) namespaces.insert(step.key.ns);
    for (const std::string& name : namespaces) {
      auto steps = plan_rollouts(source_, name, start_, plan_.steps);
      if (!steps) return steps.error();
      add(*std::move(steps));
    }
    return {};
  }

  inquiry::Source& source_;
  UndoPlan& plan_;
  Revision start_;  // before the command, and before the deletions that it finished began
  std::map<std::string, Revision> namespaces_;  // deleted ones: the revision before that began
  std::vector<inquiry::Events> changes_;        // for each object, in order of its first change
  std::map<ObjectKey, size_t> index_;           // into changes_; has every object with a step
  std::map<int64_t, Deletions> deletions_;      // by time
  std::map<ObjectKey, ObjectKey> needs_;  // what the restored fields name, and an object that does
  inquiry::Events adopted_claims_;
};

}  // namespace

Result<UndoPlan> plan_undo(inquiry::Source& source, uint64_t revision, UndoScope scope) {
  auto request = changes_with(source, revision, scope);
  if (!request) return request.error();
  UndoPlan out;
  out.revision = revision;
  out.scope = scope;
  out.request = *std::move(request);
  if (Status s = Planner(source, &out).run(); !s) return s.error();
  return out;
}

Result<UndoPlan> plan_undo_of(inquiry::Source& source, inquiry::Events changes,
                              const UndoReview& review) {
  UndoPlan out;
  out.revision = changes.front()->revision();
  out.scope = UndoScope::kRequest;
  out.request = std::move(changes);
  if (Status s = Planner(source, &out).run(review); !s) return s.error();
  return out;
}

Result<UndoPlan> plan_undo_all(inquiry::Source& source, inquiry::Events changes) {
  UndoPlan out;
  out.revision = changes.back()->revision();
  out.scope = UndoScope::kAuthor;
  out.request = std::move(changes);
  if (Status s = Planner(source, &out).run(); !s) return s.error();
  return out;
}

}  // namespace kubus::undo
