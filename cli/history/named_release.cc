#include "cli/history/named_release.h"

#include <fmt/format.h>

#include "cli/history/arguments.h"
#include "schemas/lib/base/numbers.h"
#include "services/history/explanation/record/gitops.h"

namespace kubus::cli {

Result<releases::Listing> find_releases(Session& session, releases::Query query,
                                        const std::string& name) {
  PrintedNotes notes;
  query.synced_commit = explanation::synced_commit;
  if (name.empty()) return releases::list_releases(session, query, &notes.lines);
  uint64_t revision = parse_integer<uint64_t>(name).value_or(0);
  // A short hash can consist of decimal digits.
  std::string hash = name.ends_with("-dirty") ? name.substr(0, name.rfind('-')) : name;
  if (releases::is_commit_hash(hash)) {
    query.commit = hash;
    auto found = releases::list_releases(session, query, &notes.lines);
    if (found && hash != name)
      std::erase_if(found->items, [](const releases::Release& one) { return !one.commit.dirty; });
    if (!found || !found->items.empty()) return found;
    if (revision == 0) return Error(Code::kNotFound, "no recent release has the commit " + name);
    query.commit.clear();
  }
  if (revision == 0) {
    return Error(Code::kBadRequest,
                 fmt::format("\"{}\" is no release; give its number, or at least 7 digits of its "
                             "commit, as `kubus releases` shows them",
                             name));
  }
  query.revision = revision;
  return releases::list_releases(session, query, &notes.lines);
}

std::string searched_namespace(const Invocation& call) {
  bool limited = call.options.given("namespace") && !call.options.flag("all-namespaces");
  return limited ? call.options.text("namespace") : "";
}

}  // namespace kubus::cli
