// Sends the steps of a plan to the store.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>
#include <set>
#include <span>

#include "bus/kit/request_group.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/patch/rollback.h"
#include "services/history/inquiry/transaction.h"
#include "services/history/undo/owners.h"
#include "services/history/undo/revert.h"
#include "services/history/undo/step.h"
#include "services/history/undo/undo.h"

namespace kubus::undo {
namespace {

namespace json = boost::json;
using StepAction = UndoStep::Action;

constexpr size_t kMaxOperations = 512;               // the store's limit
constexpr size_t kMaxRequestSize = size_t{2} << 20;  // bytes; half of the store's limit
constexpr int kMaxPlans = 10;                        // even a status change outdates a plan

Result<wire::RequestT> request_of(const UndoStep& step) {
  kit::WriteOptions options;
  options.uid = step.uid;
  options.field_manager = patch::kUndoManager;
  options.return_object = step.action == StepAction::kPatch;
  if (step.action == StepAction::kDelete) {
    wire::RequestT request = kit::delete_request(step.key, std::nullopt, options);
    // Jobs would leave their Pods behind.
    request.operations[0]->propagation = wire::Propagation::Background;
    return request;
  }
  json::value body = step.body;
  if (!step.managers.is_null())
    make_object(body.as_object(), "metadata")["managedFields"] = step.managers;
  if (step.action == StepAction::kCreate)
    return kit::create_request(*step.key.kind, step.key.ns, body, options);
  options.revision = step.revision;
  options.subresource = step.subresource;
  return kit::merge_patch_request(step.key, json::serialize(body), options);
}

// Another Service may have taken the addresses. Returns false if the step asks for none.
bool drop_addresses(UndoStep* step) {
  if (step->key.kind->builtin_resource() != "services" || step->action != StepAction::kCreate)
    return false;
  json::object& spec = make_object(step->body.as_object(), "spec");
  if (text_in(spec, "clusterIP") == "None") return false;
  spec.erase("clusterIPs");
  return spec.erase("clusterIP") > 0;
}

UndoneRange range_of(const UndoPlan& plan) {
  if (plan.request.empty()) return {plan.revision, plan.revision};
  return {plan.request.front().revision().value(), plan.request.back().revision().value()};
}

class Sender {
 public:
  Sender(inquiry::Source& source, UndoPlan* plan, bool dry_run,
         const UndoCompanion* companion = nullptr)
      : source_(source),
        plan_(*plan),
        companion_(companion),
        dry_run_(dry_run),
        group_(undo_group(range_of(*plan), source.now_ns())) {}

  Status run() {
    for (int attempt = 1;; ++attempt) {
      if (plan_.conflicts) return conflict();
      Status sent = send(&plan_.steps);
      if (sent && !dry_run_) sent = link_dependents();
      if (sent) return {};
      Code code = sent.error().code;
      bool outdated =
          code == Code::kConflict || code == Code::kNotFound || code == Code::kAlreadyExists;
      if (!outdated || attempt == kMaxPlans || companion_ != nullptr || !plan_.files.empty())
        return sent;
      replanned_ = true;
      auto again = plan_.scope == UndoScope::kAuthor
                       ? plan_undo_all(source_, plan_.request)
                       : plan_undo(source_, plan_.revision, plan_.scope);
      if (!again) return again.error();
      auto was_named = [&](const std::string& loss) {
        return std::ranges::count(plan_.data_losses, loss) > 0;
      };
      if (!dry_run_ && !std::ranges::all_of(again->data_losses, was_named))
        return Error(Code::kConflict, "the undo would now destroy data that its plan didn't name");
      again->undone_at = plan_.undone_at;
      plan_ = *std::move(again);
    }
  }

 private:
  // A request and the step of each operation.
  struct Part {
    wire::RequestT request;
    std::vector<UndoStep*> steps;
    size_t bytes = 0;
    size_t end = 0;  // the index of the first step that is left
  };

  Error conflict() const {
    std::vector<std::string> fields;
    for (const UndoStep& step : plan_.steps) {
      for (const std::string& path : step.conflicts)
        fields.push_back(inquiry::display_name(*step.key.kind, step.key.name) + " " +
                         printable(path));
    }
    return {Code::kConflict,
            fmt::format("these fields were changed since, so nothing {}was undone: {}",
                        plan_.undone_at ? "more " : "", fmt::join(fields, ", "))};
  }

  Status send(std::vector<UndoStep>* steps) {
    for (size_t next = 0;;) {
      auto part = part_from(steps, next);
      if (!part) return part.error();
      if (part->steps.empty()) return {};
      const bool is_indivisible = !plan_.files.empty() && steps == &plan_.steps;
      if (is_indivisible && part->end < steps->size())
        return Error(Code::kTooLarge,
                     "the undo needs several requests; run it without --with-data first");
      if (companion_ != nullptr) add_companion(*steps, &*part);
      std::optional<size_t> refused;
      auto answer = inquiry::send_in_order(source_, std::move(part->request), &refused);
      if (!answer) {
        size_t failed = refused.value_or(0);
        if (is_indivisible || failed >= part->steps.size() ||
            !refuse(answer.error(), part->steps[failed], steps))
          return answer.error();
        continue;
      }
      if (companion_ != nullptr)
        companion_->written(Revision(answer->outcome(part->steps.size()).revision()));
      for (size_t i = 0; i < part->steps.size(); ++i) {
        if (Status s = check_outcome(*answer, i, part->steps[i]); !s) return s;
      }
      next = part->end;
    }
  }

  // Nobody has seen this plan, so a deletion also requires that its object is unchanged.
  void add_companion(const std::vector<UndoStep>& steps, Part* part) const {
    for (size_t i = 0; i < part->steps.size(); ++i) {
      if (part->steps[i]->action == StepAction::kDelete)
        part->request.operations[i]->precondition_revision = part->steps[i]->revision.value();
    }
    auto needs_link = [](const UndoStep& step) { return !step.owners.empty(); };
    bool links_follow = &steps == &plan_.steps && std::ranges::any_of(steps, needs_link);
    part->request.operations.push_back(
        companion_->operation(part->end == steps.size() && !links_follow));
  }

  // Returns false if the operation doesn't fit.
  static Result<bool> append(UndoStep* step, size_t max_operations, Part* part) {
    auto one = request_of(*step);
    if (!one) return one.error();
    const wire::OperationT& op = *one->operations[0];
    size_t bytes = part->bytes + op.object.size() + op.patch.size() + step->bytes;
    if (!part->steps.empty() && (part->steps.size() >= max_operations || bytes > kMaxRequestSize))
      return false;
    part->bytes = bytes;
    part->steps.push_back(step);
    part->request.operations.push_back(std::move(one->operations[0]));
    return true;
  }

  Result<Part> part_from(std::vector<UndoStep>* steps, size_t first) const {
    Part part;
    part.request.id = kit::id_in_group(group_);
    part.request.atomic = true;
    part.request.dry_run = dry_run_;
    part.request.cause = std::make_unique<wire::CauseT>();
    part.request.cause->trigger = wire::Trigger::User;
    part.request.cause->revisions = {plan_.revision};
    bool repeats = dry_run_ && first > 0;
    std::set<std::string> defined;
    for (const UndoStep& step : std::span(*steps).first(repeats ? first : 0)) {
      if (is_definition(step.key) && step.action == StepAction::kCreate)
        defined.insert(step.key.name);
    }
    for (part.end = first; part.end < steps->size(); ++part.end) {
      UndoStep& step = (*steps)[part.end];
      if (step.action == StepAction::kNothing) continue;
      // A kind is served from the end of the request that defines it, and never in a dry run.
      bool waits = step.key.kind->custom && defined.contains(step.key.kind->qualified_resource());
      if (waits && dry_run_) continue;
      if (waits) break;
      if (is_definition(step.key) && step.action == StepAction::kCreate)
        defined.insert(step.key.name);
      size_t room = kMaxOperations - (companion_ != nullptr ? 1 : 0);
      auto fits = append(&step, repeats ? room / 4 : room, &part);
      if (!fits) return fits.error();
      if (!*fits) break;
    }
    if (!repeats || part.steps.empty()) return part;
    if (Status s = prepend_prerequisites({steps->data(), first}, &part); !s) return s.error();
    return part;
  }

  // A dry run of the earlier parts created nothing, so a later part repeats what it may need.
  static Status prepend_prerequisites(std::span<UndoStep> earlier, Part* part) {
    std::set<std::string> namespaces, accounts;
    for (const UndoStep* step : part->steps) {
      namespaces.insert(step->key.ns);
      accounts.insert(string_in(value_in(step->body, "spec"), "serviceAccountName"));
    }
    Part front;
    for (UndoStep& step : earlier) {
      std::string_view resource = step.key.kind->builtin_resource();
      bool needed = (resource == "namespaces" && namespaces.contains(step.key.name)) ||
                    (resource == "serviceaccounts" && namespaces.contains(step.key.ns) &&
                     accounts.contains(step.key.name)) ||
                    resource == "priorityclasses" || resource == "runtimeclasses";
      if (!needed || step.action != StepAction::kCreate) continue;
      auto fits = append(&step, kMaxOperations - part->steps.size(), &front);
      if (!fits) return fits.error();
    }
    part->steps.insert(part->steps.begin(), front.steps.begin(), front.steps.end());
    auto &operations = part->request.operations, &before = front.request.operations;
    operations.insert(operations.begin(), std::make_move_iterator(before.begin()),
                      std::make_move_iterator(before.end()));
    return {};
  }

  // Marks the step as lost if sending it again can't help. Returns false for other errors.
  bool refuse(const Error& error, UndoStep* step, std::vector<UndoStep>* steps) const {
    bool creates = step->action == StepAction::kCreate;
    // A creation has no precondition, so a new plan is the only remedy for its conflict.
    bool impossible =
        creates && (error.code == Code::kNotFound || (error.code == Code::kConflict && replanned_));
    if (error.code != Code::kForbidden && error.code != Code::kInvalid && !impossible) return false;
    step->lost = true;
    auto of_address = [](const Cause& cause) { return cause.field.starts_with("spec.clusterIP"); };
    if (std::ranges::any_of(error.causes, of_address) && drop_addresses(step)) {
      step->note = "its address is taken, so it gets another one";
      return true;
    }
    bool restores = step->action != StepAction::kDelete;
    bool of_namespace = creates && step->key.kind->builtin_resource() == "namespaces";
    *step = lost_step(step->key, error.message);
    for (UndoStep& other : *steps) {
      if (of_namespace && other.key.ns == step->key.name && other.action != StepAction::kNothing)
        other = lost_step(other.key, "its namespace doesn't return");
      if (restores && other.action == StepAction::kDelete)
        other = lost_step(other.key, "it stays, because what doesn't return may need it");
    }
    return true;
  }

  // The store accepts a patch of some fields and then ignores it or fills them in again.
  Status check_outcome(const kit::Answer& answer, size_t index, UndoStep* step) {
    const wire::Outcome& outcome = answer.outcome(index);
    if (!dry_run_) plan_.undone_at = std::max(plan_.undone_at, Revision(outcome.revision()));
    if (step->action != StepAction::kPatch || outcome.object() == nullptr) return {};
    auto object = inquiry::object_in(answer, *step->key.kind, outcome.object());
    if (!object) return object.error();
    auto unmet =
        inquiry::unmet_fields(step->body, codec::to_value(object->kind(), object->bytes()));
    if (unmet.empty()) return {};
    step->lost = true;
    step->note = fmt::format("the store doesn't restore {}", fmt::join(unmet, ", "));
    return {};
  }

  // The uids of restored owners are known only now.
  Status link_dependents() {
    std::vector<UndoStep> links;
    for (const UndoStep& step : plan_.steps) {
      if (step.owners.empty()) continue;
      UndoStep& link = links.emplace_back();
      link.key = step.key;
      link.owners = step.owners;
      if (Status s = link_owners(source_, &link); !s) return s;
    }
    Status sent = send(&links);
    std::ranges::copy_if(links, std::back_inserter(plan_.steps), &UndoStep::lost);
    return sent;
  }

  inquiry::Source& source_;
  UndoPlan& plan_;
  const UndoCompanion* companion_;
  bool dry_run_, replanned_ = false;
  std::string group_;
};

}  // namespace

bool has_steps(const UndoPlan& plan) {
  return std::ranges::any_of(plan.steps,
                             [](const UndoStep& s) { return s.action != StepAction::kNothing; });
}

Status dry_run_undo(inquiry::Source& source, UndoPlan* plan) {
  return Sender(source, plan, true).run();
}

Status execute_undo_once(inquiry::Source& source, UndoPlan* plan, const UndoCompanion& companion) {
  return Sender(source, plan, false, &companion).run();
}

Status execute_undo(inquiry::Source& source, UndoPlan* plan) {
  return Sender(source, plan, false).run();
}

}  // namespace kubus::undo
