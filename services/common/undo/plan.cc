#include "services/common/undo/plan.h"

#include <algorithm>
#include <boost/json.hpp>
#include <set>

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/patch/rollback.h"
#include "services/common/inquiry/events.h"
#include "services/common/inquiry/points.h"
#include "services/common/undo/content.h"
#include "services/common/undo/volumes.h"

namespace kubus::inquiry {
namespace {

namespace json = boost::json;

constexpr uint64_t kMaxOperations = 512;  // of a request; the store's limit

// Finds the changes of the same request: their revisions are consecutive.
Result<Events> changes_of_request(Source& source, uint64_t revision) {
  auto range = history_range(source);
  if (!range) return range.error();
  uint64_t newest = range->newest.value();
  if (revision > newest) {
    return Error(Code::kBadRequest, "revision " + std::to_string(revision) +
                                        " is in the future; the newest is " +
                                        std::to_string(newest));
  }
  std::vector<uint64_t> around;
  for (uint64_t r = revision - std::min(revision - 1, kMaxOperations);
       r <= std::min(newest, revision + kMaxOperations); ++r)
    around.push_back(r);
  auto all = trace(source, around, {});
  if (!all) return all.error();
  auto own = std::find_if(all->begin(), all->end(),
                          [&](const auto& e) { return e.revision().value() == revision; });
  if (own == all->end()) {
    return Error(Code::kExpired, "revision " + std::to_string(revision) + " was compacted");
  }
  std::vector<uint64_t> same;
  std::string id = string_of((*own)->request_id()), actor = string_of((*own)->actor());
  for (const kit::EventView& e : *all) {
    bool is = e.revision().value() == revision ||
              (!id.empty() && string_of(e->request_id()) == id && string_of(e->actor()) == actor);
    if (is) same.push_back(e.revision().value());
  }
  return trace(source, same, {.objects = true});
}

// Traces without objects, which reaches farther, then reads the objects.
Result<Events> consequences(Source& source, const Events& request) {
  std::vector<uint64_t> own, effects;
  for (const kit::EventView& e : request) own.push_back(e.revision().value());
  auto all = trace(source, own, {.effects = true});
  if (!all) return all.error();
  for (const kit::EventView& e : *all) {
    if (!std::binary_search(own.begin(), own.end(), e.revision().value()))
      effects.push_back(e.revision().value());
  }
  return events_with_objects(source, effects);
}

Result<json::value> before_of(Source& source, const kit::EventView& e) {
  if (e->type() == wire::EventType::Added || e->previous_object() == 0) return json::value();
  auto before = trace(source, {e->previous_object()}, {.objects = true});
  if (!before) return before.error();
  if (before->empty()) {
    return Error(Code::kExpired, "the version before revision " +
                                     std::to_string(e.revision().value()) + " was compacted");
  }
  if (is_purged((*before)[0])) {
    return Error(Code::kBadRequest,
                 "values of the version before revision " + std::to_string(e.revision().value()) +
                     (is_pruned((*before)[0]) ? " were pruned" : " were purged") +
                     "; it can't be restored");
  }
  return value_of((*before)[0], e->type() == wire::EventType::Deleted);
}

// Combines the changes of one object, oldest first, to a step.
Result<UndoStep> step_of(Source& source, const Events& changes) {
  const kit::EventView& first = changes.front();
  ChangedObject t;
  t.key = {first.kind(), string_of(first->namespace_()), string_of(first->name())};
  if (t.key.kind == nullptr || t.key.kind->confidential) {
    return Error(Code::kBadRequest, "events have no content of " + string_of(first->resource()) +
                                        " " + string_of(first->name()) +
                                        "; the change can't be undone");
  }
  if (is_pruned(changes.back()) && changes.back()->type() != wire::EventType::Deleted) {
    return Error(Code::kExpired, "the values of " + t.key.str() + " at revision " +
                                     std::to_string(changes.back().revision().value()) +
                                     " were pruned; the change can't be undone");
  }
  auto before = before_of(source, first);
  if (!before) return before.error();
  t.before = *std::move(before);
  t.after = value_of(changes.back());
  auto now = current_value(source, t.key);
  if (!now) return now.error();
  t.now = *std::move(now);
  return plan_step(t);
}

// Returns the Namespaces whose deletion the request began or finished, with that revision.
std::map<std::string, Revision> deleted_namespaces(const Events& request) {
  std::map<std::string, Revision> out;
  for (const kit::EventView& e : request) {
    if (text_of(e->resource()) != "namespaces") continue;
    std::vector<std::string> changed = strings_of(e->changed());
    if (e->type() == wire::EventType::Deleted ||
        std::find(changed.begin(), changed.end(), "metadata.deletionTimestamp") != changed.end())
      out.emplace(string_of(e->name()), e.revision());
  }
  return out;
}

// The content isn't taken from the effects of the request: a timer ends a chain of causes.
Status add_content(Source& source, const std::map<std::string, Revision>& namespaces,
                   std::vector<UndoStep>* steps) {
  for (const auto& [name, revision] : namespaces) {
    ObjectKey key{&schema::builtin_kind("", "namespaces"), "", name};
    if (auto now = read_object(source, key); now && now->terminating())
      continue;  // its step says so
    auto content = plan_content(source, key, revision);
    if (!content) return content.error();
    steps->insert(steps->end(), content->begin(), content->end());
  }
  return {};
}

// Inserts the rollout history before the workloads, whose controllers would start a new one.
Status add_rollouts(Source& source, const std::map<std::string, Revision>& deleted,
                    UndoPlan* plan) {
  std::set<std::string> namespaces;
  for (const UndoStep& step : plan->steps) namespaces.insert(step.key.ns);
  auto writes = [](const std::vector<UndoStep>& steps) {
    return static_cast<uint64_t>(std::count_if(steps.begin(), steps.end(), [](const UndoStep& s) {
      return s.action != UndoStep::Action::kNothing;
    }));
  };
  for (const std::string& name : namespaces) {
    bool whole = deleted.contains(name);
    auto steps = plan_rollouts(source, {&schema::builtin_kind("", "namespaces"), "", name},
                               whole ? deleted.at(name) : plan->request.front().revision(), whole,
                               plan->steps);
    if (!steps) return steps.error();
    if (writes(*steps) > 0 && writes(*steps) + writes(plan->steps) > kMaxOperations) {
      ObjectKey all{steps->front().key.kind, name, "*"};
      *steps = {without_rollouts(all, "it has too many objects for one request")};
    }
    plan->steps.insert(plan->steps.begin(), steps->begin(), steps->end());
  }
  return {};
}

Status add_operation(const UndoStep& step, wire::RequestT* request) {
  kit::WriteOptions options;
  options.uid = step.uid;
  options.field_manager = patch::kUndoManager;
  options.return_object = false;
  wire::RequestT one;
  switch (step.action) {
    case UndoStep::Action::kPatch:
      options.revision = step.revision;
      one = kit::merge_patch_request(step.key, json::serialize(step.body), options);
      break;
    case UndoStep::Action::kDelete:
      one = kit::delete_request(step.key, std::nullopt, options);
      break;
    case UndoStep::Action::kCreate: {
      auto created = kit::create_request(*step.key.kind, step.key.ns, step.body, options);
      if (!created) return created.error();
      one = *std::move(created);
      break;
    }
    case UndoStep::Action::kNothing:
      return {};
  }
  request->operations.push_back(std::move(one.operations[0]));
  return {};
}

}  // namespace

Result<UndoPlan> plan_undo(Source& source, uint64_t revision) {
  UndoPlan out;
  auto request = changes_of_request(source, revision);
  if (!request) return request.error();
  out.request = *std::move(request);
  std::vector<Events> objects;  // in order of their first change
  std::map<std::string, size_t> known;
  std::map<std::string, Revision> namespaces = deleted_namespaces(out.request);
  auto take = [&](const kit::EventView& e) {
    if (namespaces.contains(string_of(e->namespace_()))) return;
    std::string key = string_of(e->group()) + "/" + string_of(e->resource()) + "/" +
                      string_of(e->namespace_()) + "/" + string_of(e->name());
    auto [at, is_new] = known.emplace(key, objects.size());
    if (is_new) objects.emplace_back();
    objects[at->second].push_back(e);
  };
  for (const kit::EventView& e : out.request) {
    std::string handling = handled_elsewhere(e, true);
    if (handling.empty()) {
      take(e);
    } else {
      out.consequences.push_back({e, handling});
    }
  }
  auto effects = consequences(source, out.request);
  if (!effects) return effects.error();
  for (const kit::EventView& e : *effects) {
    std::string handling = handled_elsewhere(e, false);
    if (handling.empty()) {
      take(e);
    } else {
      out.consequences.push_back({e, handling});
    }
  }
  for (const auto& changes : objects) {
    auto step = step_of(source, changes);
    if (!step) return step.error();
    out.conflicts |= !step->conflicts.empty();
    out.steps.push_back(*std::move(step));
  }
  if (Status s = add_content(source, namespaces, &out.steps); !s) return s.error();
  if (Status s = plan_volumes(source, &out.steps); !s) return s.error();
  if (Status s = add_rollouts(source, namespaces, &out); !s) return s.error();
  out.steps = ordered(std::move(out.steps));
  return out;
}

Result<wire::RequestT> request_of(const UndoPlan& plan, uint64_t revision) {
  wire::RequestT request;
  request.atomic = true;
  request.cause = std::make_unique<wire::CauseT>();
  request.cause->trigger = wire::Trigger::User;
  request.cause->revisions = {revision};
  for (const UndoStep& step : plan.steps) {
    if (Status s = add_operation(step, &request); !s) return s.error();
  }
  if (request.operations.size() > kMaxOperations) {
    return Error(Code::kTooLarge, std::to_string(request.operations.size()) +
                                      " writes exceed the limit of a request, " +
                                      std::to_string(kMaxOperations));
  }
  return request;
}

}  // namespace kubus::inquiry
