#include "cli/history/kept_purge.h"

#include <fmt/format.h>

#include <boost/json.hpp>

#include "bus/kit/requests.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/schema/late_kinds.h"
#include "services/common/kinds/kept/purges.h"
#include "services/common/kinds/kept/query.h"
#include "services/common/kinds/requests/names.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/inquiry/points.h"

namespace kubus::cli {
namespace {

Status add_purge_mark(Session& session, const std::string& mark, bool dry_run) {
  auto range = inquiry::history_range(session);
  if (!range) return range.error();
  ObjectKey key = kept::purges_object();
  auto marks = session.get(key);
  if (!marks && marks.error().code != Code::kNotFound) return marks.error();
  boost::json::object object;
  object["metadata"].emplace_object()["name"] = key.name;
  object["data"] = kept::with_purge(marks ? *marks : Object(), mark, range->newest,
                                    session.host().ports().clock.wall_seconds());
  auto request = marks ? kit::merge_patch_request(key, boost::json::serialize(object), {})
                       : kit::create_request(*key.kind, key.ns, object, {});
  if (!request) return request.error();
  request->dry_run = dry_run;
  auto answer = session.call(*std::move(request));
  if (!answer && answer.error().code == Code::kAlreadyExists)
    return add_purge_mark(session, mark, dry_run);
  return answer ? Status() : answer.error();
}

}  // namespace

Status purge_logs_and_usage(Session& session, const ObjectKey& key, bool known, bool dry_run) {
  bool of_namespace = key.kind->builtin_resource() == "namespaces";
  if (!of_namespace && !kept::has_usage(*key.kind) &&
      !requests::is_route(schema::as_builtin(*key.kind).builtin_resource()))
    return {};
  std::string shown = inquiry::display_name(*key.kind, key.name);
  std::string what = "the logs and usage that nodes keep of " + shown;
  // The mark is written even if no Node keeps anything: a deleted one can return with its files.
  // It is also written for an unknown name, because logs can outlive the history of their object.
  std::string mark = of_namespace
                         ? kept::purge_key(key.name, "")
                         : kept::purge_key(key.ns, kept::owner_name(key.kind->kind, key.name));
  Status marked = add_purge_mark(session, mark, dry_run);
  if (!marked) {
    Code code = marked.error().code;
    Error error(code, fmt::format("can't purge {}: {}", what, printable(marked.error().message)));
    if (code != Code::kForbidden && code != Code::kInvalid && code != Code::kBadRequest)
      return error;
    // Roles and policies that only permit purges of the history keep working.
    fmt::print(stderr, "warning: {}\n", error.message);
  } else if (!known) {
    fmt::print(stderr,
               "warning: {} isn't in the history; check the name. If nodes still keep logs or "
               "usage under that name, {}\n",
               shown, dry_run ? "--yes deletes them" : "they delete them");
  } else if (dry_run) {
    fmt::print("--yes deletes {}\n", what);
  } else {
    fmt::print("purged {}; each node deletes its files within a minute, or when it returns\n",
               what);
  }
  return {};
}

}  // namespace kubus::cli
