#include "services/gateway/history/summaries.h"

#include <boost/json.hpp>

#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/history/inquiry/long_reach.h"
#include "services/history/outline/asking.h"

namespace kubus::gateway::history {
namespace {

constexpr Parameter kOnlyNamespace{"namespace", Parameter::Type::kNamespace,
                                   "Only this namespace (default: all that you may read)"},
    kSearch{"search", Parameter::Type::kText, "Only names that contain this text", false, 253},
    kWithPrograms{"programs", Parameter::Type::kFlag, "Also the changes by programs"},
    kOffset{"offset", Parameter::Type::kNumber, "Skip this many of those to list"};

outline::Question summary_question(const Arguments& a, uint64_t limit) {
  outline::Question out;
  out.ns = a.text("namespace");
  out.search = printable(a.text("search"));
  out.limit = a.number("limit", limit);
  out.offset = a.number("offset");
  out.programs = a.flag("programs");
  return out;
}

Answer answer_overview(const Question& q) {
  constexpr uint64_t kListed = 60;
  std::string part = q.arguments.text("part");
  if (!part.empty() && part != "workloads" && part != "nodes")
    return bad_parameter("part", "must be workloads or nodes");
  auto at = inquiry::resolve_point(q.source, q.arguments.point("at"), {}, q.notes);
  if (!at) return at.error();
  outline::Question question = summary_question(q.arguments, kListed);
  question.until = at->revision.value();
  question.workloads = part != "nodes";
  question.nodes = part != "workloads";
  question.partial = q.arguments.flag("partial");
  Answer out = ask_store(q.source, question);
  if (out) (*out)["time"] = codec::format_micro_time(at->time_ns / 1'000);
  return out;
}

Answer answer_timeline(const Question& q) {
  constexpr uint64_t kRows = 50, kBuckets = 200;
  const Arguments& a = q.arguments;
  inquiry::LongReach far(q.source);
  inquiry::Source& source = a.flag("older") ? far : q.source;
  auto since = inquiry::resolve_start(source, a.point("since"), {}, q.notes);
  if (!since) return since.error();
  auto until = inquiry::resolve_point(source, a.point("until"), {}, q.notes);
  if (!until) return until.error();
  if (until->revision && *since > until->revision)
    return bad_parameter("since", "is after \"until\"");
  outline::Question question = summary_question(a, kRows);
  question.timeline = true;
  question.older = a.flag("older");
  question.since = since->value();
  question.until = until->revision.value();
  question.buckets = a.number("buckets", kBuckets);
  question.workloads = a.flag("rows", true);
  return ask_store(q.source, question);
}

}  // namespace

// clang-format off
Route overview_route() {
  using enum Parameter::Type;
  return {"GET", "/history/v1/overview", "Summary",
          "The open problems at a point, and workloads and nodes by health", answer_overview,
          {{"at", kPoint, "The point at which to read (default: now)"}, kOnlyNamespace, kSearch,
           {"part", kText, "List only workloads, or only nodes"},
           {"limit", kNumber, "Problems, workloads and nodes to list, each (default: 60)", false,
            outline::kMaxListed},
           {"partial", kFlag, "Omit earlier changes rather than wait until the history is read"},
           kOffset, kWithPrograms}};
}

Route timeline_route() {
  using enum Parameter::Type;
  return {"GET", "/history/v1/timeline", "Timeline",
          "The health of workloads over time, and who changed what", answer_timeline,
          {{"since", kPoint, "The start of the range (default: that of the history)"},
           {"until", kPoint, "Its end (default: now)"}, kOnlyNamespace, kSearch,
           {"older", kFlag, "Also changes and problems from before the exact history"},
           {"rows", kFlag, "false omits the rows, which is faster"},
           {"buckets", kNumber, "Longer lists of markers or spans are merged (default: 200)", false,
            outline::kMaxBuckets},
           {"limit", kNumber, "Rows in the answer (default: 50)", false, outline::kMaxRows},
           kOffset, kWithPrograms}};
}
// clang-format on

}  // namespace kubus::gateway::history
