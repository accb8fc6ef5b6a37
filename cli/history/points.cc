#include "cli/history/points.h"

#include <charconv>
#include <cstdio>

#include "schemas/bus/envelope_generated.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/replay/lane_source.h"

namespace kubus::cli {
namespace {

constexpr int64_t kNanosPerMicro = 1'000, kNanosPerSecond = 1'000'000'000;

Result<Revision> revision_at(Session& session, int64_t time_ns, const bus::LaneId& lane) {
  replay::LaneSource source(session.client(), lane);
  return session.await<Revision>([&](auto done) { source.revision_at(time_ns, std::move(done)); });
}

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

Result<Point> parse_point(const std::string& option, const std::string& text, int64_t now_ns) {
  Point out;
  if (text.empty()) return out;
  auto [end, code] = std::from_chars(text.data(), text.data() + text.size(), out.revision);
  if (code == std::errc() && end == text.data() + text.size() && out.revision != 0) return out;
  out.revision = 0;
  std::string_view age = text;
  if (age.starts_with('-')) age.remove_prefix(1);
  if (auto length = parse_duration(age)) {
    out.time_ns = now_ns - length->count();
  } else if (auto time = codec::parse_micro_time(text)) {
    out.time_ns = *time * kNanosPerMicro;
  } else {
    return Error(Code::kBadRequest,
                 option +
                     " takes a revision (1200), a time (2026-11-23T05:00:00Z) or "
                     "an age (-10m), not \"" +
                     text + "\"");
  }
  return out;
}

// Nothing follows the last revision, and the answer has the bounds of the history.
Result<HistoryRange> history_range(Session& session, const bus::LaneId& lane) {
  auto answer = session.call(replay::history_request(lane, Revision(UINT64_MAX)));
  if (!answer) return answer.error();
  return HistoryRange{Revision(answer->outcome().oldest()), Revision(answer->outcome().revision())};
}

Result<Revision> revision_of(Session& session, const Point& point, const bus::LaneId& lane) {
  if (point.revision == 0) {
    auto found = revision_at(session, point.time_ns, lane);
    if (found) return found;
    // The store refuses times before the first change.
    auto began = time_of(session, Revision(1));
    return began && *began > point.time_ns ? Result<Revision>(Revision()) : found;
  }
  auto range = history_range(session, lane);
  if (!range) return range.error();
  std::string shown = "revision " + std::to_string(point.revision);
  if (Revision(point.revision) > range->newest) {
    return Error(Code::kBadRequest, shown + " is in the future; the newest is " +
                                        std::to_string(range->newest.value()));
  }
  if (Revision(point.revision) < range->oldest) {
    return Error(Code::kExpired, shown + " was compacted; the history starts at revision " +
                                     std::to_string(range->oldest.value()));
  }
  return Revision(point.revision);
}

Result<int64_t> time_of(Session& session, Revision revision) {
  if (!revision) return 0;
  auto answer = session.call(replay::history_request({}, Revision(revision.value() - 1)));
  if (!answer) return answer.error().code == Code::kExpired ? Result<int64_t>(0) : answer.error();
  const auto* events = answer->outcome().events();
  const auto* bytes = events && events->size() > 0 ? events->Get(0)->bytes() : nullptr;
  auto event = bytes ? kit::EventView::from(answer->payload().part({bytes->data(), bytes->size()}),
                                            session.client().kinds())
                     : std::nullopt;
  if (!event || event->revision() != revision) return 0;
  return event->event().time();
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
