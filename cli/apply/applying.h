// Server-side apply: from manifests to operations, for `apply`, `diff -f`, `plan -f` and `compose`.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cli/command/session.h"
#include "cli/objects/manifests.h"
#include "schemas/bus/envelope_generated.h"
#include "services/history/inquiry/transaction.h"

namespace kubus::cli {

struct ApplyOptions {
  std::string field_manager = "kubus";
  bool force = false;  // takes over fields that other managers own
  bool dry_run = false;
};

// The apply of one manifest, or one deletion of --prune.
struct ApplyStep {
  // As it is sent. Of a deletion: the key, and "--prune" as the source.
  Manifest manifest;
  bool prunes = false;
  std::string field_manager;
  bool force = false;
  Object before;           // empty: the object doesn't exist
  bool postponed = false;  // the deletion is left to the Guard
  std::string warning;     // to print once the step has succeeded
};

// What a step did, or would do.
struct StepOutcome {
  const char* verdict = "";  // "created", "configured", "unchanged" or "pruned"
  Object object;             // empty if the answer lacks it
  std::vector<std::string> warnings = {};
};

// --prune, --all, --prune-allowlist, --force-conflicts, --field-manager and --server-side.
void add_ownership_options(Options* options);
// Those of add_manifest_options() and add_ownership_options(), and -l.
void add_apply_options(Options* options);
ApplyOptions apply_options_of(const Invocation& call);

// Reads the manifests as manifests_of() does; a definition may follow its objects. Needs a cluster
// only for custom kinds. kBadRequest: the options contradict each other. kNotFound: -l selects
// none.
Result<std::vector<Manifest>> manifests_to_apply(const Invocation& call, const char* verb);
// Returns the manifests that -l selects, after manifests_to_apply() has checked it.
std::vector<Manifest> selected_manifests(const Invocation& call, std::vector<Manifest> manifests);

// Reads the object, and prepares an exported manifest. Writes nothing.
Result<ApplyStep> step_of(Session& session, const Manifest& manifest, const ApplyOptions& options);
// Returns a step for each manifest that -l selects, in their order, and then the deletions of
// --prune. Writes nothing. An error about a manifest is that of refusal_of().
Result<std::vector<ApplyStep>> steps_of(Session& session, const Invocation& call,
                                        const std::vector<Manifest>& manifests);

// A deletion has the uid of `before` as its precondition, and deletes dependents in the background.
std::unique_ptr<wire::OperationT> operation_of(const ApplyStep& step);
// Makes a deletion fail if its object has changed since the step was planned.
void require_unchanged(const ApplyStep& step, bool dry_run, wire::OperationT* op);
StepOutcome outcome_of(const ApplyStep& step, const kit::Answer& answer,
                       const wire::Outcome& outcome);

// Returns a hint for a conflict of field managers, as a line without its end; "" for other errors.
std::string conflict_hint(const Error& error);
// Returns kInvalid with "web.yaml:12: deployment.apps/web: WHY".
Error refusal_of(const Manifest& manifest, const Error& why);

// Sends one step as part of the command that this process runs.
Result<StepOutcome> send_step(Session& session, const ApplyStep& step, bool dry_run);
// Returns "created", "configured" or "unchanged".
Result<const char*> apply_manifest(Session& session, const Manifest& manifest,
                                   const ApplyOptions& options);

// Returns the command's request with an operation for each step. The caller may append others.
wire::RequestT transaction_of(Session& session, const std::vector<ApplyStep>& steps);
// Sends that request. The error names the refused manifest or the limit, and says whether anything
// was applied. kConflict: an object to prune has changed since steps_of().
Result<inquiry::TransactionAnswer> send_steps(Session& session, const std::vector<ApplyStep>& steps,
                                              wire::RequestT request);

}  // namespace kubus::cli
