#include "cli/history/arguments.h"

#include <algorithm>
#include <cstdio>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::cli {
namespace {

constexpr int64_t kNanosPerSecond = 1'000'000'000;

void print_start_note(Session& session, const std::string& option, const std::string& text,
                      Revision first) {
  auto started = time_of(session, first);
  std::string when =
      started && *started != 0 ? " at " + codec::format_time(*started / kNanosPerSecond) : " later";
  std::fprintf(stderr, "note: %s %s: the history doesn't go back that far, it starts%s\n",
               option.c_str(), text.c_str(), when.c_str());
}

// As revision_of, with errors that name the option, and a note if the history starts later.
Result<Revision> revision_of_text(Session& session, const std::string& option,
                                  const std::string& text, const bus::LaneId& lane) {
  auto point = parse_point(option, text, session.now_ns());
  if (!point) return point.error();
  auto found = revision_of(session, *point, lane);
  if (!found) return Error(found.error().code, option + " " + text + ": " + found.error().message);
  if (!*found) print_start_note(session, option, text, Revision(1));
  return found;
}

}  // namespace

Result<ObjectKey> one_object(const Invocation& call, const char* verb) {
  auto selections = selections_of(call);
  if (!selections) return selections.error();
  if (selections->size() != 1 || selections->front().names.size() != 1) {
    return Error(Code::kBadRequest,
                 std::string("name one object, as in `kubus ") + verb + " deployment/shop`");
  }
  return selections->front().key(selections->front().names[0]);
}

Status drop_pruned(Events* versions) {
  auto last = std::find_if(versions->rbegin(), versions->rend(), is_pruned);
  if (last == versions->rend()) return {};
  std::string what =
      "the values up to revision " + std::to_string(last->revision().value()) + " were pruned";
  versions->erase(versions->begin(), last.base());
  if (versions->empty())
    return Error(Code::kExpired, what + "; `kubus history` shows who changed which fields");
  if (versions->front()->type() == wire::EventType::Added) return {};  // another object
  std::fprintf(stderr, "note: %s; older changes are attributed to revision %llu\n", what.c_str(),
               static_cast<unsigned long long>(versions->front().revision().value()));
  return {};
}

void add_at_option(Options* options) {
  options->text("at", "POINT", "Read the state at this revision, time or age");
}

Result<ReadPoint> read_point(Session& session, const Invocation& call) {
  ReadPoint out{Revision(), session.now_ns()};
  const std::string& text = call.options.text("at");
  if (text.empty()) return out;
  auto point = parse_point("--at", text, out.time_ns);
  if (!point) return point.error();
  auto found = revision_of_text(session, "--at", text, {});
  if (!found) return found.error();
  out.revision = std::max(*found, Revision(1));
  if (*found && point->time_ns != 0) return ReadPoint{out.revision, point->time_ns};
  auto time = time_of(session, out.revision);
  if (!time) return time.error();
  if (*time != 0) out.time_ns = *time;
  return out;
}

Result<Revision> start_after(Session& session, const std::string& option, const std::string& text,
                             const bus::LaneId& lane) {
  if (text == "0") return Revision();
  auto point = parse_point(option, text, session.now_ns());
  if (!point) return point.error();
  auto found = revision_of_text(session, option, text, lane);
  bool compacted = !found && found.error().code == Code::kExpired;
  if (!compacted || point->time_ns == 0) return found;
  auto range = history_range(session, lane);
  if (!range) return range.error();
  print_start_note(session, option, text, range->oldest.next());
  return range->oldest;
}

Result<Revision> end_at(Session& session, const std::string& option, const std::string& text,
                        const bus::LaneId& lane) {
  if (!text.empty()) return revision_of_text(session, option, text, lane);
  auto range = history_range(session, lane);
  if (!range) return range.error();
  return range->newest;
}

}  // namespace kubus::cli
