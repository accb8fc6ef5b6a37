#include "cli/history/arguments.h"

#include <cstdio>

#include "cli/objects/bare_names.h"

namespace kubus::cli {

Result<ObjectKey> one_object(const Invocation& call, const char* verb) {
  auto selections = selections_or_namesakes(call, Namesakes::kOne);
  if (!selections) return selections.error();
  if (selections->size() != 1 || selections->front().names.size() != 1) {
    return Error(Code::kBadRequest,
                 std::string("name one object, as in `kubus ") + verb + " deployment/shop`");
  }
  return selections->front().key(selections->front().names[0]);
}

PrintedNotes::~PrintedNotes() {
  for (const std::string& line : lines) std::fprintf(stderr, "note: %s\n", line.c_str());
}

void add_at_option(Options* options) {
  options->text("at", "POINT", "Read the state at this revision, time or age");
}

Result<ReadPoint> read_point(Session& session, const Invocation& call) {
  PrintedNotes notes;
  return resolve_point(session, {"--at", call.options.text("at")}, {}, &notes.lines);
}

Result<Revision> start_after(Session& session, const std::string& option, const std::string& text,
                             const bus::LaneId& lane) {
  PrintedNotes notes;
  return resolve_start(session, {option, text}, lane, &notes.lines);
}

Result<Revision> end_at(Session& session, const std::string& option, const std::string& text,
                        const bus::LaneId& lane) {
  PrintedNotes notes;
  return resolve_end(session, {option, text}, lane, &notes.lines);
}

}  // namespace kubus::cli
