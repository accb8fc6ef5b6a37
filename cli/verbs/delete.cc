#include <cstdio>

#include "agents/machine/session/waiting.h"
#include "cli/command/session.h"
#include "cli/objects/changes.h"
#include "cli/objects/command_group.h"
#include "cli/objects/data_losses.h"
#include "cli/objects/manifests.h"
#include "schemas/bus/envelope_generated.h"

namespace kubus::cli::verb_delete {
namespace {

void declare(Options* options) {
  add_namespace_options(options);
  add_selector_options(options);
  add_all_option(options);
  add_file_options(options, "Delete the objects in these manifests");
  options
      ->number("grace-period", "SECONDS", "Time for containers to stop; -1: as each Pod specifies",
               -1)
      .range(-1, INT32_MAX);
  options->flag("now", "Same as --grace-period 1");
  options->flag("force", "Delete at once, without waiting for the node");
  options->text("cascade", "MODE", "Dependents: background, foreground or orphan", "background");
  options->on_by_default("wait", "Don't wait until the objects are gone");
  options->flag("ignore-not-found", "Succeed if an object doesn't exist");
  options->flag("dry-run", "Check everything, delete nothing; client: only name the objects")
      .value = "client|server";
}

Result<wire::Propagation> propagation(const std::string& cascade) {
  if (cascade == "background") return wire::Propagation::Background;
  if (cascade == "foreground") return wire::Propagation::Foreground;
  if (cascade == "orphan") return wire::Propagation::Orphan;
  return Error(Code::kBadRequest,
               "--cascade must be background, foreground or orphan, not \"" + cascade + "\"");
}

Result<std::vector<ObjectKey>> targets(const Invocation& call, Session& session) {
  ManifestFiles files = files_of(call);
  if (files.empty()) return selected_keys(session, call);
  auto manifests = read_manifests(
      files, call.options.text("namespace"), Names::kRequired, call.kinds,
      [&]() -> const schema::Registry& { return cluster_kinds(call); }, Definitions::kAnywhere);
  if (!manifests) return manifests.error();
  std::vector<ObjectKey> out;
  for (const Manifest& m : *manifests) out.push_back(m.key);
  if (out.empty()) return Error(Code::kNotFound, "no objects passed to delete");
  return out;
}

// Returns the uid of an object that is still terminating, or "" if the answer lacks it; nullopt: it
// is gone.
Result<std::optional<std::string>> remove(Session& session, const ObjectKey& key,
                                          const OptionValues& options, wire::Propagation how) {
  wire::RequestT request;
  request.dry_run = options.flag("dry-run");
  auto op = std::make_unique<wire::OperationT>();
  op->verb = wire::Verb::Delete;
  op->group = key.kind->group;
  op->resource = key.kind->resource;
  op->namespace_ = key.ns;
  op->name = key.name;
  op->propagation = how;
  if (options.number("grace-period") >= 0) op->grace_seconds = options.number("grace-period");
  if (options.flag("now")) op->grace_seconds = 1;
  if (options.flag("force")) op->grace_seconds = 0;
  request.operations.push_back(std::move(op));
  auto answer = call_in_command(session, std::move(request));
  if (!answer) return answer.error();
  if (answer->outcome().gone() || options.flag("dry-run")) return std::optional<std::string>();
  // The answer to a repeated request may have no object.
  auto object = object_in(*answer, *key.kind, answer->outcome().object());
  return std::optional(std::string(object ? object->uid() : ""));
}

Status run(const Invocation& call) {
  auto how = propagation(call.options.text("cascade"));
  if (!how) return how.error();
  auto session = open_session(call);
  if (!session) return session.error();
  auto keys = targets(call, **session);
  if (!keys) return keys.error();
  std::vector<inquiry::ProposedWrite> deletions;
  for (const ObjectKey& key : *keys)
    deletions.push_back({.key = key, .orphans = *how == wire::Propagation::Orphan});
  if (Status s = is_client_dry_run(call) ? Status() : announce_data_losses(**session, deletions);
      !s)
    return s;
  // Waits afterwards: one object may wait for the deletion of another, as a claim for its Pod.
  std::vector<std::pair<ObjectKey, std::string>> terminating;
  for (const ObjectKey& key : *keys) {
    auto uid = is_client_dry_run(call) ? std::optional<std::string>()
                                       : remove(**session, key, call.options, *how);
    bool missing = !uid && uid.error().code == Code::kNotFound;
    if (missing && call.options.flag("ignore-not-found")) continue;
    if (!uid) return uid.error();
    std::printf("%s deleted%s\n", display_name(*key.kind, key.name).c_str(),
                call.options.flag("dry-run") ? " (dry run)" : "");
    std::fflush(stdout);
    if (*uid && call.options.flag("wait")) terminating.emplace_back(key, **uid);
  }
  for (const auto& one : terminating) {
    Status s = await_object(
        **session, one.first, Deadline(**session, std::nullopt),
        [&](const Object& o) { return !o || (!one.second.empty() && o.uid() != one.second); });
    if (!s) return Error(s.error().code, s.error().message + "; the deletion continues");
  }
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "delete",
    .group = VerbGroup::kObjects,
    .summary = "Delete objects by name, selector or manifest",
    .usage = {"delete KIND NAME…", "delete KIND/NAME…", "delete KIND -l SELECTOR",
              "delete -f FILE"},
    .examples = {{"kubus delete pod web"},
                 {"kubus delete pods -l app=web --now"},
                 {"kubus delete -f web.yaml"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_delete
