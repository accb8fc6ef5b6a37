// Removes values from an object's history. The first request starts the purge and returns its name.
// Requests with that name as the continue token return the progress; the purge doesn't depend on
// them.

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/history/redaction/redact.h"
#include "services/store/errors/errors.h"
#include "services/store/operation/scope.h"
#include "services/store/verbs/verbs.h"

namespace kubus::store {
namespace {

Result<PurgeProgress> begin(Scope& s) {
  std::vector<std::string> paths;
  for (size_t i = 0; s.op.paths() && i < s.op.paths()->size(); ++i)
    paths.emplace_back(text_of(s.op.paths()->Get(static_cast<flatbuffers::uoffset_t>(i))));
  auto redactor = redactor_of(*s.kind, std::move(paths));
  if (!redactor) return redactor.error();
  if (s.name.size() > kMaxName || s.ns.size() > kMaxNs) return not_found(*s.kind, s.name);
  PurgeQuery query;
  query.kind = s.kind;
  query.ns = s.ns;
  query.name = s.name;
  query.after = Revision(s.op.after());
  query.to = Revision(s.op.revision());
  query.redactor = *std::move(redactor);
  query.dry_run = s.dry_run;
  query.old_changes = s.op.force() && s.kind->builtin_resource() == "namespaces";
  query.who.actor = s.origin.actor;
  query.who.user = s.origin.user;
  query.who.source = s.origin.source;
  query.who.request_id = s.origin.request_id;
  return s.env.state.purge(std::move(query));
}

Result<PurgeProgress> look(Scope& s, std::string_view token) {
  PurgeProgress progress = s.env.state.purge_progress();
  if (parse_integer<uint64_t>(token) == progress.id) return progress;
  return Error(Code::kConflict,
               "the purge is unknown: the store was restarted or changed its leader, or another "
               "purge has started since. Repeat it: purged values stay purged");
}

}  // namespace

Status run_purge(Scope& s) {
  std::string_view token = text_of(s.op.continue_token());
  auto progress = token.empty() ? begin(s) : look(s, token);
  if (!progress) return progress.error();
  if (progress->failure) return *progress->failure;
  s.out->revision = s.view().revision();
  s.out->count = progress->changed;
  s.out->remaining = progress->left;
  if (!progress->done) s.out->continue_token = std::to_string(progress->id);
  return {};
}

}  // namespace kubus::store
