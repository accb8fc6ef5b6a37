#include <cstdio>

#include "bus/kit/requests.h"
#include "cli/objects/command_group.h"
#include "cli/objects/manifests.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::cli::verb_create {
namespace {

void declare(Options* options) {
  add_manifest_options(options);
  add_dry_run_option(options);
}

// Returns the name of the new object, which the server may have generated.
Result<std::string> create(Session& session, const Manifest& m, bool dry_run) {
  auto request = kit::create_request(*m.key.kind, m.key.ns, m.value, {});
  if (!request) return request.error();
  request->dry_run = dry_run;
  auto answer = call_in_command(session, *std::move(request));
  if (!answer) return answer.error();
  if (!m.key.name.empty()) return m.key.name;
  auto object = object_in(*answer, *m.key.kind, answer->outcome().object());
  if (!object) return object.error();
  return std::string(object->name());
}

Status run(const Invocation& call) {
  auto manifests = manifests_of(call, "create", Names::kMayBeGenerated);
  if (!manifests) return manifests.error();
  if (is_client_dry_run(call)) return check_manifests(*manifests);
  auto session = open_session(call);
  if (!session) return session.error();
  bool dry_run = call.options.flag("dry-run");
  for (const Manifest& m : *manifests) {
    auto name = create(**session, m, dry_run);
    if (!name) return Error(name.error().code, m.source + ": " + name.error().message);
    std::printf("%s created%s\n", display_name(*m.key.kind, *name).c_str(),
                dry_run ? " (dry run)" : "");
  }
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "create",
    .group = VerbGroup::kObjects,
    .summary = "Create objects from manifests; fail if they exist",
    .usage = {"create -f FILE|FOLDER|- [options]"},
    .examples = {{"kubus create -f pod.yaml"}, {"cat web.yaml | kubus create -f -"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_create
