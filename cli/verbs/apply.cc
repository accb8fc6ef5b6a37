#include <cstdio>

#include "cli/objects/applying.h"
#include "cli/objects/resources.h"

namespace kubus::cli::verb_apply {
namespace {

void declare(Options* options) {
  add_manifest_options(options);
  options->flag("force-conflicts", "Take over fields that other managers own");
  add_dry_run_option(options);
  options->text("field-manager", "NAME", "Owner of the applied fields", "kubus");
}

// Applies every manifest, so that one refusal doesn't hide the next.
Status run(const Invocation& call) {
  auto manifests = manifests_of(call, "apply", Names::kRequired);
  if (!manifests) return manifests.error();
  if (is_client_dry_run(call)) return check_manifests(*manifests);
  auto session = open_session(call);
  if (!session) return session.error();
  ApplyOptions options{.field_manager = call.options.text("field-manager"),
                       .force = call.options.flag("force-conflicts"),
                       .dry_run = call.options.flag("dry-run")};
  size_t failed = 0;
  for (const Manifest& m : *manifests) {
    auto outcome = apply_manifest(**session, m, options);
    if (outcome) {
      std::printf("%s %s%s\n", display_name(*m.key.kind, m.key.name).c_str(), *outcome,
                  options.dry_run ? " (dry run)" : "");
      continue;
    }
    ++failed;
    std::fflush(stdout);
    std::fprintf(stderr, "%s: %s\n", m.source.c_str(), outcome.error().message.c_str());
    const auto& causes = outcome.error().causes;
    if (!causes.empty() && causes[0].reason == "FieldManagerConflict")
      std::fputs("  to take over these fields, add --force-conflicts\n", stderr);
  }
  if (failed == 0) return {};
  return Error(Code::kInvalid, std::to_string(failed) + " of " + std::to_string(manifests->size()) +
                                   " manifests were refused");
}

}  // namespace

extern const Verb kVerb{
    .name = "apply",
    .group = VerbGroup::kObjects,
    .summary = "Create or update objects from manifests (server-side apply)",
    .usage = {"apply -f FILE|FOLDER|- [options]"},
    .details =
        "Applies each manifest, also if others are refused. `kubus undo` reverts the entire "
        "command. The unedited output of `kubus get --at POINT -o yaml` restores the fields of "
        "that version, whoever changed them since.",
    .examples = {{"kubus apply -f web.yaml"},
                 {"cat web.yaml | kubus apply -f -"},
                 {"kubus apply -f manifests/ -n shop --dry-run"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_apply
