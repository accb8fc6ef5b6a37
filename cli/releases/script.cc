#include "cli/releases/script.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "services/history/inquiry/people.h"
#include "services/history/inquiry/transaction.h"

namespace kubus::cli {
namespace {

// Whether the usual roles let a reader of a Release in `ns` read the object.
bool is_public(const ObjectKey& key, const std::string& ns) {
  return key.ns == ns && key.kind->owns_name() && !key.kind->confidential &&
         key.kind->group != "rbac.authorization.k8s.io";
}

void set_subject(const ObjectKey& key, releasing::Step* step) {
  step->group = key.kind->group;
  step->resource = key.kind->resource;
  step->namespace_ = key.ns;
  step->name = key.name;
}

}  // namespace

releasing::Step& Script::add_wait(releasing::Action action, const ObjectKey& subject) {
  releasing::Step& step = *plan.steps.emplace_back(std::make_unique<releasing::Step>());
  step.action = action;
  step.is_public = is_public(subject, ns);
  step.title = step.is_public ? inquiry::typed_name(*subject.kind, subject.name) : "an object";
  set_subject(subject, &step);
  return step;
}

releasing::Step& Script::add_write(const ObjectKey& subject, wire::RequestT request) {
  releasing::Step& step = add_wait(releasing::Action::Write, subject);
  step.operations = std::move(request.operations);
  // Only the creation of a Job starts it.
  if (step.operations.front()->verb != wire::Verb::Apply) step.resource.clear();
  return step;
}

void Script::add_transaction(const std::vector<ObjectKey>& subjects, const ObjectKey& guard,
                             wire::RequestT request) {
  transaction = plan.steps.size();
  releasing::Step& step = *plan.steps.emplace_back(std::make_unique<releasing::Step>());
  step.is_public =
      std::ranges::all_of(subjects, [&](const auto& key) { return is_public(key, ns); });
  step.title =
      fmt::format("a transaction of {} object{}", subjects.size(), subjects.size() == 1 ? "" : "s");
  if (guard.kind != nullptr) set_subject(guard, &step);
  step.operations = std::move(request.operations);
  std::ranges::stable_sort(step.operations, {},
                           [](const auto& op) { return inquiry::rank_in_transaction(*op); });
}

void Script::say(std::string text, Line::Type type) {
  lines.emplace(plan.steps.size(), Line{std::move(text), type});
}

bool Script::changes_something() const {
  return std::ranges::any_of(plan.steps, [](const auto& step) {
    return step->action == releasing::Action::Write || step->action == releasing::Action::Snapshot;
  });
}

}  // namespace kubus::cli
