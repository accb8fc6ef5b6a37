#include "cli/apply/applying.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <cstdio>

#include "bus/kit/requests.h"
#include "cli/apply/pruning.h"
#include "cli/objects/command_group.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/selectors/selectors.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/undo/exports.h"

namespace kubus::cli {
namespace {

bool is_selected(const selectors::LabelSelector& selector, const Manifest& manifest) {
  const boost::json::object& labels = object_in(object_in(manifest.value, "metadata"), "labels");
  return selector.matches([&](std::string_view key) {
    return labels.contains(key) ? std::optional(text_in(labels, key)) : std::nullopt;
  });
}

}  // namespace

// An object that has changed may no longer be one that --prune selects. A dry run deletes nothing,
// so a new status needn't disturb it.
void require_unchanged(const ApplyStep& step, bool dry_run, wire::OperationT* op) {
  if (step.prunes && !dry_run) op->precondition_revision = step.before.revision().value();
}

void add_ownership_options(Options* options) {
  options->flag("force-conflicts", "Take over fields that other managers own");
  options->text("field-manager", "NAME", "Owner of the applied fields", "kubus");
  options->flag("server-side", "Accepted for kubectl's scripts: every apply is server-side");
  add_prune_options(options);
}

void add_apply_options(Options* options) {
  add_manifest_options(options);
  options->text("selector,l", "SELECTOR", "Apply and prune only objects with these labels");
  add_ownership_options(options);
}

ApplyOptions apply_options_of(const Invocation& call) {
  return {.field_manager = call.options.text("field-manager"),
          .force = call.options.flag("force-conflicts")};
}

Result<std::vector<Manifest>> manifests_to_apply(const Invocation& call, const char* verb) {
  auto selector = selectors::LabelSelector::parse(call.options.text("selector"));
  if (!selector) return selector.error();
  if (Status s = check_prune_options(call, *selector); !s) return s.error();
  auto manifests = manifests_of(call, verb, Names::kRequired, Definitions::kAnywhere);
  if (!manifests) return manifests;
  auto selected = [&](const Manifest& m) { return is_selected(*selector, m); };
  if (std::ranges::any_of(*manifests, selected)) return manifests;
  return Error(Code::kNotFound, fmt::format("no objects passed to {}: -l selects none", verb));
}

std::vector<Manifest> selected_manifests(const Invocation& call, std::vector<Manifest> manifests) {
  auto selector = selectors::LabelSelector::parse(call.options.text("selector"));
  std::erase_if(manifests,
                [&](const Manifest& m) { return !selector || !is_selected(*selector, m); });
  return manifests;
}

Result<ApplyStep> step_of(Session& session, const Manifest& manifest, const ApplyOptions& options) {
  auto before = session.get(manifest.key);
  if (!before && before.error().code != Code::kNotFound) return before.error();
  ApplyStep step{.manifest = manifest, .field_manager = options.field_manager};
  if (before) step.before = *std::move(before);
  auto restores = undo::prepare_export(session, manifest.key, &step.manifest.value, &step.warning);
  if (!restores) return restores.error();
  step.force = options.force || *restores;
  return step;
}

Result<std::vector<ApplyStep>> steps_of(Session& session, const Invocation& call,
                                        const std::vector<Manifest>& manifests) {
  std::vector<ApplyStep> out;
  for (const Manifest& manifest : selected_manifests(call, manifests)) {
    auto step = step_of(session, manifest, apply_options_of(call));
    if (!step) return refusal_of(manifest, step.error());
    out.push_back(*std::move(step));
  }
  auto deletions = deletions_of(session, call, manifests);
  if (!deletions) return deletions.error();
  std::ranges::move(*deletions, std::back_inserter(out));
  return out;
}

std::unique_ptr<wire::OperationT> operation_of(const ApplyStep& step) {
  const ObjectKey& key = step.manifest.key;
  wire::Verb verb = step.prunes ? wire::Verb::Delete : wire::Verb::Apply;
  std::unique_ptr<wire::OperationT> op = std::move(kit::request_for(verb, key).operations.front());
  if (step.prunes) {
    op->precondition_uid = step.before.uid();
    op->propagation = wire::Propagation::Background;
    return op;
  }
  std::string text = boost::json::serialize(step.manifest.value);
  op->patch.assign(text.begin(), text.end());
  op->field_manager = step.field_manager;
  if (key.kind->custom) op->api_version = key.kind->api_version();
  op->force = step.force;
  op->field_validation = wire::FieldValidation::Strict;
  return op;
}

StepOutcome outcome_of(const ApplyStep& step, const kit::Answer& answer,
                       const wire::Outcome& outcome) {
  if (step.prunes) return {step.postponed ? "pruned if the changes stay" : "pruned", {}};
  StepOutcome out{"configured", {}, strings_of(outcome.warnings())};
  // The answer to a repeated request doesn't say what was created.
  if (outcome.created() || (outcome.repeated() && !step.before)) {
    out.verdict = "created";
  } else if (step.before && step.before.revision().value() == outcome.revision()) {
    out.verdict = "unchanged";
  }
  if (outcome.object() == nullptr) return out;
  if (auto object = object_in(answer, *step.manifest.key.kind, outcome.object()))
    out.object = *std::move(object);
  return out;
}

std::string conflict_hint(const Error& error) {
  bool conflicts = !error.causes.empty() && error.causes[0].reason == "FieldManagerConflict";
  return conflicts ? "\n  to take over these fields, add --force-conflicts" : "";
}

Error refusal_of(const Manifest& manifest, const Error& why) {
  return {Code::kInvalid,
          fmt::format("{}: {}: {}{}", printable(manifest.source),
                      printable(display_name(*manifest.key.kind, manifest.key.name)), why.message,
                      conflict_hint(why))};
}

Result<StepOutcome> send_step(Session& session, const ApplyStep& step, bool dry_run) {
  wire::RequestT request;
  request.dry_run = dry_run;
  request.operations.push_back(operation_of(step));
  require_unchanged(step, dry_run, request.operations[0].get());
  auto answer = call_in_command(session, std::move(request));
  if (!answer) return answer.error();
  return outcome_of(step, *answer, answer->outcome());
}

Result<const char*> apply_manifest(Session& session, const Manifest& manifest,
                                   const ApplyOptions& options) {
  auto step = step_of(session, manifest, options);
  if (!step) return step.error();
  auto outcome = send_step(session, *step, options.dry_run);
  if (!outcome) return outcome.error();
  if (!step->warning.empty())
    std::fprintf(stderr, "Warning: %s\n", printable(step->warning).c_str());
  return outcome->verdict;
}

wire::RequestT transaction_of(Session& session, const std::vector<ApplyStep>& steps) {
  wire::RequestT request;
  request.id = id_in_command(session);
  for (const ApplyStep& step : steps) request.operations.push_back(operation_of(step));
  return request;
}

Result<inquiry::TransactionAnswer> send_steps(Session& session, const std::vector<ApplyStep>& steps,
                                              wire::RequestT request) {
  bool dry_run = request.dry_run;
  for (size_t i = 0; i < steps.size(); ++i)
    require_unchanged(steps[i], dry_run, request.operations[i].get());
  std::optional<size_t> refused;
  auto answer = inquiry::send_transaction(session, std::move(request), &refused);
  if (answer) return answer;
  const Error& why = answer.error();
  std::string text = refused && *refused < steps.size()
                         ? refusal_of(steps[*refused].manifest, why).message
                         : why.message;
  if (!refused && why.code == Code::kTooLarge) text += "; split the manifests";
  bool unanswered = !refused && (why.code == Code::kTimeout || why.code == Code::kUnavailable);
  text += unanswered && !dry_run
              ? "\n  either everything or nothing was applied; repeat the command to be sure"
              : "\n  nothing was applied";
  bool outdated =
      why.code == Code::kConflict && refused && *refused < steps.size() && steps[*refused].prunes;
  return Error(outdated ? Code::kConflict : Code::kInvalid, std::move(text));
}

}  // namespace kubus::cli
