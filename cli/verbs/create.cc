#include <cstdio>

#include "bus/kit/requests.h"
#include "cli/apply/dependent_steps.h"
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
Result<std::string> create(Session& session, const Manifest& m) {
  auto request = kit::create_request(*m.key.kind, m.key.ns, m.value, {});
  if (!request) return request.error();
  auto answer = call_in_command(session, *std::move(request));
  if (!answer) return answer.error();
  if (!m.key.name.empty()) return m.key.name;
  auto object = object_in(*answer, *m.key.kind, answer->outcome().object());
  if (!object) return object.error();
  return std::string(object->name());
}

Error at_manifest(const Manifest& m, const Error& why) {
  return {why.code, m.source + ": " + why.message};
}

// Like the creation itself, it ends at the first refusal.
Status try_creating(Session& session, const std::vector<Manifest>& manifests) {
  std::vector<ApplyStep> steps;
  Status encoded;
  auto request_of = [](const Manifest& m) {
    return kit::create_request(*m.key.kind, m.key.ns, m.value, {});
  };
  for (const Manifest& m : manifests) {
    if (auto request = request_of(m); !request) {
      encoded = at_manifest(m, request.error());
      break;
    }
    steps.push_back({.manifest = m});
  }
  auto outcomes = dry_run_steps(session, steps, true, [&](const ApplyStep& step) {
    return std::move(request_of(step.manifest)->operations.front());
  });
  for (size_t i = 0; i < steps.size(); ++i) {
    const Manifest& m = steps[i].manifest;
    if (!outcomes[i]) return at_manifest(m, outcomes[i].error());
    std::string_view name = outcomes[i]->object ? outcomes[i]->object.name() : m.key.name;
    std::printf("%s created (dry run)\n", display_name(*m.key.kind, name).c_str());
  }
  return encoded;
}

Status run(const Invocation& call) {
  auto manifests = manifests_of(call, "create", Names::kMayBeGenerated);
  if (!manifests) return manifests.error();
  if (is_client_dry_run(call)) return check_manifests(*manifests);
  auto session = open_session(call);
  if (!session) return session.error();
  if (call.options.flag("dry-run")) return try_creating(**session, *manifests);
  for (const Manifest& m : *manifests) {
    auto name = create(**session, m);
    if (!name) return at_manifest(m, name.error());
    std::printf("%s created\n", display_name(*m.key.kind, *name).c_str());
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
