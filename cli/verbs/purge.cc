#include <cstdio>

#include "bus/kit/requests.h"
#include "cli/command/session.h"
#include "cli/objects/resources.h"
#include "schemas/bus/envelope_generated.h"

namespace kubus::cli::verb_purge {
namespace {

void declare(Options* options) {
  add_namespace_options(options);
  options->list("path", "PATH", "Field to purge, as in data.password");
  options->flag("all-past", "Purge all values of past versions, except the object's identity");
  options->number("from", "REVISION", "First revision to purge", 0).range(0, INT64_MAX);
  options->number("to", "REVISION", "Last revision to purge", 0).range(0, INT64_MAX);
  options->flag("yes", "Purge; this can't be undone. Without it only count the versions");
}

// Purges step by step and returns the number of versions.
Result<uint64_t> purge(Session& session, const ObjectKey& key, const Invocation& call,
                       const std::vector<std::string>& paths, bool dry_run) {
  for (std::string token;;) {
    wire::RequestT request = kit::request_for(wire::Verb::Purge, key);
    request.dry_run = dry_run;
    wire::OperationT& op = *request.operations[0];
    op.paths = paths;
    auto from = static_cast<uint64_t>(call.options.number("from"));
    op.after = from == 0 ? 0 : from - 1;
    op.revision = static_cast<uint64_t>(call.options.number("to"));
    op.continue_token = token;
    auto answer = session.call(std::move(request));
    if (!answer) return answer.error();
    const auto* more = answer->outcome().continue_token();
    if (more == nullptr || more->size() == 0) return answer->outcome().count();
    token = more->str();
    if (!session.run_for(std::chrono::milliseconds(50)))
      return Error(Code::kTimeout, "interrupted; the store continues");
  }
}

Status run(const Invocation& call) {
  auto selections = selections_of(call);
  if (!selections) return selections.error();
  if (selections->size() != 1 || selections->front().names.size() != 1)
    return Error(Code::kBadRequest, "name one object, as in `kubus purge configmap/db`");
  const std::vector<std::string>& paths = call.options.list("path");
  if (paths.empty() != call.options.flag("all-past"))
    return Error(Code::kBadRequest, "use either --path or --all-past");
  const Selection& s = selections->front();
  ObjectKey key = s.key(s.names[0]);
  std::string shown = display_name(*key.kind, key.name);
  auto session = open_session(call);
  if (!session) return session.error();
  bool confirmed = call.options.flag("yes");
  auto done = purge(**session, key, call, paths, !confirmed);
  if (!done) return done.error();
  auto n = static_cast<unsigned long long>(*done);
  if (!confirmed) {
    std::printf("%llu past versions of %s have such values; --yes purges them\n", n, shown.c_str());
    return {};
  }
  std::printf("purged from %llu past versions of %s\n", n, shown.c_str());
  if (n > 0) {
    std::printf(
        "The values can't be read any more and were overwritten in the journal; the tables' file "
        "drops them at the store's next start. Backups, exports and subscribers keep their "
        "copies.\n");
  }
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "purge",
    .group = VerbGroup::kHistory,
    .summary = "Delete values from the history of an object, permanently",
    .usage = {"purge KIND/NAME --path PATH… [options]", "purge KIND/NAME --all-past [options]"},
    .details =
        "The current version stays as it is. Backups, exports and subscribers keep their "
        "copies.",
    .examples = {{"kubus purge configmap/db --path data.password", "counts the versions"},
                 {"kubus purge configmap/db --path data.password --yes"},
                 {"kubus purge deployment/web --path 'spec.template.spec.containers[name=web].env' "
                  "--yes"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_purge
