#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <set>

#include "bus/kit/requests.h"
#include "cli/command/session.h"
#include "cli/history/kept_purge.h"
#include "cli/objects/resources.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/pods/last_output.h"
#include "services/common/kinds/releases/releases.h"
#include "services/common/kinds/storage/kept.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/inquiry/lane_pages.h"
#include "services/history/inquiry/object_reads.h"

namespace kubus::cli::verb_purge {
namespace {

void declare(Options* options) {
  add_namespace_options(options);
  options->list("path", "PATH", "Field to purge, as in data.password");
  options->flag("all-past", "Purge all values of past versions, except the object's identity");
  options->number("from", "REVISION", "First revision to purge", 0).range(0, INT64_MAX);
  options->number("to", "REVISION", "Last revision to purge", 0).range(0, INT64_MAX);
  options->flag("secrets", "For a deleted namespace, also purge its Secrets and last outputs");
  options->flag("yes", "Purge; this can't be undone. Without it only count the versions");
}

struct Extent {
  std::vector<std::string> paths;  // none: all values
  uint64_t from = 0, to = 0;       // revisions; 0: no limit
  bool old_changes = false;        // of a namespace, in place of its versions
};

// Purges step by step and returns the number of versions.
Result<uint64_t> purge(Session& session, const ObjectKey& key, const Extent& extent, bool dry_run) {
  for (std::string token;;) {
    wire::RequestT request = kit::request_for(wire::Verb::Purge, key);
    request.dry_run = dry_run;
    wire::OperationT& op = *request.operations[0];
    op.paths = extent.paths;
    op.after = extent.from == 0 ? 0 : extent.from - 1;
    op.force = extent.old_changes;
    if (op.force) op.after = INT64_MAX;  // earlier stores ignore `force`, and find no version
    op.revision = extent.to;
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

// Returns their number.
Result<uint64_t> purge_old_changes(Session& session, const ObjectKey& ns, bool dry_run) {
  auto count = purge(session, ns, {.old_changes = true}, dry_run);
  if (!count && count.error().code == Code::kNotFound) return uint64_t{0};
  if (count && *count > 0) {
    fmt::print("{} {} old changes in namespace {}\n", dry_run ? "--yes deletes" : "deleted", *count,
               printable(ns.name));
  }
  return count;
}

// Returns false only if the store reports that neither the object nor a version of it exists.
bool is_known(Session& session, const ObjectKey& key) {
  if (inquiry::read_object(session, key)) return true;
  auto versions = inquiry::versions_of(session, key, {.limit = 1});
  return versions ? !versions->empty() : versions.error().code != Code::kNotFound;
}

// Purges all objects of a kind that have an event in the span, and returns the number of versions.
// An empty `where.ns` means all namespaces.
Result<uint64_t> purge_kind(Session& session, const ObjectKey& where, inquiry::EventSpan span,
                            bool dry_run) {
  std::set<ObjectKey> keys;
  const Status read =
      inquiry::each_event(session, {where.kind->group, where.kind->resource, where.ns, "", ""},
                          span, [&](const kit::EventView& e) {
                            keys.insert({where.kind, std::string(text_of(e->namespace_())),
                                         std::string(text_of(e->name()))});
                            return Status();
                          });
  if (!read) return read.error();
  uint64_t total = 0;
  for (const ObjectKey& key : keys) {
    auto count = purge(session, key, {.to = span.to.value()}, dry_run);
    if (!count && count.error().code != Code::kNotFound) return count.error();
    if (count) total += *count;
  }
  return total;
}

// The past manifests of Releases can have a copy of any purged value, and nothing needs them.
void purge_staged_manifests(Session& session) {
  const auto range = inquiry::history_range(session);
  const auto purged = range ? purge_kind(session, {&releasing::staged_kind(), "", ""},
                                         {range->oldest, range->newest}, false)
                            : range.error();
  if (purged || purged.error().code == Code::kNotFound) return;
  fmt::print(stderr,
             "The manifests of past Releases may have encrypted copies until compaction. An "
             "administrator's purge removes them.\n");
}

// Purges the Secrets and LastOutputs of the deleted namespaces with that name. The history of a
// present one stays.
Status purge_secrets(Session& session, const ObjectKey& ns, bool dry_run) {
  auto versions = inquiry::versions_of(session, ns, {});
  if (!versions) return versions.error().code == Code::kNotFound ? Status() : versions.error();
  auto deletion = std::ranges::find_if(
      *versions, [](const auto& e) { return e->type() == wire::EventType::Deleted; });
  if (deletion == versions->end())
    return Error(Code::kBadRequest, "the history has no deletion of the namespace");
  auto range = inquiry::history_range(session);
  if (!range) return range.error();
  // An object that can still be read at some revision has at least its deletion in this span.
  inquiry::EventSpan span{range->oldest, deletion->revision()};
  for (const auto* kind : {&schema::builtin_kind("", "secrets"), &pods::last_output_kind()}) {
    const auto total = purge_kind(session, {kind, ns.name, ""}, span, dry_run);
    if (!total) return total.error();
    fmt::print("{} {} past versions of {} in the deleted namespace {}\n",
               dry_run ? "--yes purges" : "purged", *total, kind->resource, printable(ns.name));
  }
  if (!dry_run) purge_staged_manifests(session);
  return {};
}

// Purges the objects' history as far as a namespace's purge covers it, and prints what remains.
Status purge_content(Session& session, const ObjectKey& ns, bool secrets, bool dry_run) {
  if (Status s = secrets ? purge_secrets(session, ns, dry_run) : Status(); !s)
    return Error(s.error().code, "past Secrets and last outputs remain: " + s.error().message);
  if (secrets) {
    fmt::print("the recent history of all other objects in {} remains until compaction\n",
               printable(ns.name));
  } else {
    fmt::print(
        "the recent history of the objects in {} remains until compaction, and whoever gets that "
        "name can read it; once the namespace is deleted, --secrets purges its Secrets and last "
        "outputs\n",
        printable(ns.name));
  }
  return {};
}

bool can_have_files(const schema::KindInfo& kind) {
  return kind.builtin_resource() == "persistentvolumeclaims" ||
         kind.builtin_resource() == "persistentvolumes" || kind.builtin_resource() == "namespaces";
}

bool belongs_to(const Object& volume, const ObjectKey& key) {
  if (key.kind->builtin_resource() == "persistentvolumes") return volume.name() == key.name;
  std::string claim = storage::claim_key_of(volume);
  return key.ns.empty() ? claim.starts_with(key.name + "/") : claim == key.ns + "/" + key.name;
}

// Returns whether the volume's claim is gone. Its phase follows a moment later.
Result<bool> has_lost_claim(Session& session, const Object& volume) {
  std::string claim = storage::claim_key_of(volume);
  size_t slash = claim.find('/');
  auto found = inquiry::read_object(session, {&schema::builtin_kind("", "persistentvolumeclaims"),
                                              claim.substr(0, slash), claim.substr(slash + 1)});
  if (!found && found.error().code != Code::kNotFound) return found.error();
  return !found ||
         (found->uid() != storage::claim_uid_of(volume) && !storage::restores(*found, volume));
}

// Deletes the volumes that are kept for the deleted claims of `key`, and returns their number.
Result<size_t> purge_files(Session& session, const ObjectKey& key, bool dry_run) {
  auto volumes = inquiry::read_objects(
      session, {&schema::builtin_kind("", "persistentvolumes"), "", {}}, "", "", Revision());
  if (!volumes) return volumes.error();
  size_t count = 0;
  for (const Object& volume : *volumes) {
    if (!storage::is_keepable(volume) || storage::claim_uid_of(volume).empty() ||
        !belongs_to(volume, key))
      continue;
    auto kept = has_lost_claim(session, volume);
    if (!kept) return kept.error();
    if (!*kept) continue;
    ++count;
    std::string what = fmt::format("the kept files of the deleted claim {} on node {}",
                                   printable(storage::claim_key_of(volume)),
                                   volume.label(storage::kHostname).value_or("?"));
    if (dry_run) {
      fmt::print("--yes deletes {}\n", what);
      continue;
    }
    kit::WriteOptions options;
    options.uid = volume.uid();
    auto answer = session.call(kit::delete_request(volume.key(), std::nullopt, options));
    if (!answer) return answer.error();
    fmt::print("deleting {}\n", what);
  }
  return count;
}

Status run(const Invocation& call) {
  auto selections = selections_of(call);
  if (!selections) return selections.error();
  if (selections->size() != 1 || selections->front().names.size() != 1)
    return Error(Code::kBadRequest, "name one object, as in `kubus purge configmap/db`");
  const std::vector<std::string>& paths = call.options.list("path");
  const Selection& s = selections->front();
  ObjectKey key = s.key(s.names[0]);
  bool all_past = call.options.flag("all-past");
  Extent extent{paths, static_cast<uint64_t>(call.options.number("from")),
                static_cast<uint64_t>(call.options.number("to"))};
  bool entire = paths.empty() && extent.from == 0 && extent.to == 0;
  bool of_namespace = entire && key.kind->builtin_resource() == "namespaces";
  bool secrets = call.options.flag("secrets");
  if (secrets && !of_namespace)
    return Error(Code::kBadRequest,
                 "--secrets needs namespace/NAME, without --path, --from and --to");
  bool files = can_have_files(*key.kind) && entire;
  if (paths.empty() != all_past && !files)
    return Error(Code::kBadRequest, "use either --path or --all-past");
  std::string shown = display_name(*key.kind, key.name);
  auto session = open_session(call);
  if (!session) return session.error();
  bool confirmed = call.options.flag("yes");
  bool known = entire && is_known(**session, key);
  // If this fails, the rest is still purged.
  Status on_nodes = entire ? purge_logs_and_usage(**session, key, known, !confirmed) : Status();
  Result<uint64_t> old = uint64_t{0};
  if (of_namespace) old = purge_old_changes(**session, key, !confirmed);
  if (!old) fmt::print(stderr, "the old changes remain: {}\n", old.error().message);
  // Deleting the files needs fewer rights.
  if (!old && old.error().code != Code::kForbidden) on_nodes = old.error();
  if (of_namespace && known) {
    if (Status s = purge_content(**session, key, secrets, !confirmed); !s) on_nodes = s;
  }
  if (files) {
    auto count = purge_files(**session, key, !confirmed);
    if (!count) return count.error();
    if (*count == 0 && !all_past) fmt::print("no files are kept for {}\n", shown);
    if (!all_past) return on_nodes;
  }
  auto done = purge(**session, key, extent, !confirmed);
  if (!done && done.error().code == Code::kNotFound && old && *old > 0) return on_nodes;
  if (!done) return done.error();
  auto n = static_cast<unsigned long long>(*done);
  if (!confirmed) {
    std::printf("%llu past versions of %s have such values; --yes purges them\n", n, shown.c_str());
    return on_nodes;
  }
  std::printf("purged from %llu past versions of %s\n", n, shown.c_str());
  purge_staged_manifests(**session);
  if (n > 0) {
    std::printf(
        "The values can't be read any more and were overwritten in the journal; the tables' file "
        "drops them at the store's next start. Backups, exports and subscribers keep their "
        "copies.\n");
  }
  return on_nodes;
}

}  // namespace

extern const Verb kVerb{
    .name = "purge",
    .group = VerbGroup::kHistory,
    .summary = "Delete values from the history of an object, permanently",
    .usage = {"purge KIND/NAME --path PATH… [options]", "purge KIND/NAME --all-past [options]",
              "purge pvc/NAME|namespace/NAME|pv/NAME [options]"},
    .details =
        "The current version stays as it is. Backups, exports and subscribers keep their "
        "copies. For a claim, a namespace or a volume, `purge` also deletes the files that are "
        "kept after a claim's deletion, unless --path, --from or --to is given. Without these "
        "options it also deletes the logs and usage that nodes keep of a Pod, a workload or a "
        "namespace, and all old changes in a namespace.",
    .examples = {{"kubus purge configmap/db --path data.password", "counts the versions"},
                 {"kubus purge configmap/db --path data.password --yes"},
                 {"kubus purge pvc/data --yes", "deletes the kept files of a deleted claim"},
                 {"kubus purge deployment/web --path 'spec.template.spec.containers[name=web].env' "
                  "--yes"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_purge
