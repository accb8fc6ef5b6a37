#include <boost/json.hpp>
#include <cstdio>
#include <vector>

#include "cli/command/session.h"
#include "cli/history/arguments.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/printable.h"
#include "services/common/inquiry/event_text.h"
#include "services/common/inquiry/fields.h"
#include "services/common/inquiry/object_history.h"

namespace kubus::cli::verb_history {
namespace {

void declare(Options* options) {
  add_namespace_options(options);
  options->number("limit", "N", "Only the newest N versions; 0: all", 0).range(0, UINT32_MAX);
  options->text("since", "POINT", "Only versions after this revision or time, or of the last 10m");
  options->text("output,o", "FORMAT",
                "diff (changes and causes), line, or json (an object per line)", "diff");
}

// Prints the origin of the request, its causes and its changes.
void print_details(const kit::EventView& e, const kit::EventView* before,
                   const std::map<uint64_t, std::string>& causes) {
  if (e->source() && e->source()->size() > 0)
    std::printf("        from %s\n", printable(e->source()->str()).c_str());
  for (uint64_t cause : causes_of(e)) {
    auto line = causes.find(cause);
    std::printf("        because of %llu: %s\n", static_cast<unsigned long long>(cause),
                line == causes.end() ? "(compacted)" : line->second.c_str());
  }
  if (before == nullptr) return;
  if ((*before)->type() == wire::EventType::Deleted) {
    std::printf("        a new object; the previous one was deleted at revision %llu\n",
                static_cast<unsigned long long>(before->revision().value()));
    return;
  }
  auto was = before->object(), is = e.object();
  if (e->type() != wire::EventType::Modified) return;
  if (was && is) std::printf("%s", difference(*was, *is).c_str());
  if (is && is_pruned(*before)) std::printf("        (the previous values were pruned)\n");
}

Status print(Session& session, const Events& oldest_first, size_t from, const std::string& output) {
  std::map<uint64_t, std::string> causes;
  if (output == "diff") {
    auto lines = cause_lines(session, oldest_first);
    if (!lines) return lines.error();
    causes = *std::move(lines);
  }
  for (size_t i = from; i < oldest_first.size(); ++i) {
    const kit::EventView& e = oldest_first[i];
    if (output == "json") {
      std::printf("%s\n", boost::json::serialize(event_json(e, true)).c_str());
      continue;
    }
    bool details = output == "diff";  // they describe the causes
    std::printf("%s\n", event_line(e, !details || causes_of(e).empty()).c_str());
    if (details) print_details(e, i > 0 ? &oldest_first[i - 1] : nullptr, causes);
  }
  return {};
}

Status run(const Invocation& call) {
  std::string output = call.options.text("output");
  if (output != "diff" && output != "line" && output != "json")
    return Error(Code::kBadRequest, "-o must be diff, line or json");
  auto key = one_object(call, "history");
  if (!key) return key.error();
  auto session = open_session(call);
  if (!session) return session.error();
  auto after = start_after(**session, "--since", call.options.text("since"));
  if (!after) return after.error();
  VersionRange range;
  range.limit = static_cast<uint32_t>(call.options.number("limit"));
  range.after = *after;
  auto history = history_of(**session, *key, range);
  if (!history) return history.error();
  return print(**session, history->events, history->first, output);
}

}  // namespace

extern const Verb kVerb{
    .name = "history",
    .group = VerbGroup::kHistory,
    .summary = "Show every version of an object: who changed what, when and why",
    .usage = {"history KIND/NAME [options]"},
    .examples = {{"kubus history pod/web"},
                 {"kubus history deployment/web -n shop --limit 5"},
                 {"kubus history deployment/web --since 10m"}},
    .declare = declare,
    .run = run,
    .reads_history = true,
};

}  // namespace kubus::cli::verb_history
