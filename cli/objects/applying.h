// Server-side apply: from manifests to operations, for `apply`, `diff -f`, `plan -f` and `compose`.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cli/command/session.h"
#include "cli/objects/manifests.h"
#include "schemas/bus/envelope_generated.h"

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
  Object before;        // empty: the object doesn't exist
  std::string warning;  // to print once the step has succeeded
};

// Those of add_manifest_options(), and --prune, -l, --all, --prune-allowlist, --force-conflicts,
// --field-manager and --server-side.
void add_apply_options(Options* options);

// Reads the manifests as manifests_of() does, and keeps those that -l selects. Needs a cluster only
// for custom kinds. kBadRequest: the options contradict each other.
Result<std::vector<Manifest>> manifests_to_apply(const Invocation& call, const char* verb);

// Returns a step for each manifest, in their order, and then the deletions of --prune. Writes
// nothing. An error about a manifest starts with its file and line.
Result<std::vector<ApplyStep>> steps_of(Session& session, const Invocation& call,
                                        const std::vector<Manifest>& manifests);

// A deletion has the uid and the revision of `before` as preconditions, and deletes dependents in
// the background.
std::unique_ptr<wire::OperationT> operation_of(const ApplyStep& step);

// Returns "created", "configured" or "unchanged".
Result<const char*> apply_manifest(Session& session, const Manifest& manifest,
                                   const ApplyOptions& options);

}  // namespace kubus::cli
