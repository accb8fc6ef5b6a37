#include "services/store/replay/options.h"

#include "bus/grants.h"

namespace kubus::store {
namespace {

// Returns the last revision at that point, or 0 if it is before the first one.
Result<Revision> revision_at(const Point& point, const View& view) {
  if (point.revision != 0) return Revision(point.revision);
  return view.revision_at(point.time_ns);
}

Point point_of(const OptionValues& given, const std::string& end) {
  return {static_cast<uint64_t>(given.number(end + "-revision")), given.number(end + "-time")};
}

}  // namespace

void declare_replay_options(Options* options) {
  options->text("name", "NAME", "Publish as cluster replay.NAME", "file");
  options->text("file", "FILE", "Archive to replay");
  options->text("work", "DIR", "Directory for the state restored from the archive");
  options->number("from-revision", "N", "First revision to replay").range(0, INT64_MAX);
  options->number("from-time", "NANOSECONDS", "Replay what happened after this Unix time");
  options->number("to-revision", "N", "Last revision to replay").range(0, INT64_MAX);
  options->number("to-time", "NANOSECONDS", "Replay what happened up to this Unix time");
  options->text("speed", "SPEED", "N times as fast, max or step", "1");
  options->flag("paused", "Start paused");
  options->flag("wait", "Start when an outside program follows; exit if playing fails");
  options->list("may", "RIGHT", "A right of outside programs, on a bus of the replay's own");
  options->flag("standing", "Only serve reads, of the last revision");
  options->flag("end", "Exit after the last event");
  options->text("sweep", "DIR",
                "Create this directory and remove it when standard input ends; replay nothing");
}

Result<ReplayProgramOptions> read_replay_options(const bus::HostProgram& program) {
  const OptionValues& given = program.values();
  ReplayProgramOptions out;
  out.sweep = given.text("sweep");
  if (!out.sweep.empty()) return out;
  for (const char* name : {"credentials", "file", "work"}) {
    if (!given.has(name))
      return Error(Code::kBadRequest, std::string("--") + name + " is required");
  }
  out.home = ClusterName(program.credentials().cluster);
  out.name = given.text("name");
  out.file = given.text("file");
  out.work = given.text("work");
  out.from = point_of(given, "from");
  out.to = point_of(given, "to");
  out.paused = given.flag("paused");
  out.waits = given.flag("wait");
  out.may = given.list("may");
  out.standing = given.flag("standing");
  out.end_at_end = given.flag("end");
  auto speed = replay::Speed::parse(given.text("speed"));
  if (!speed) return speed.error();
  out.speed = *speed;
  return out;
}

Result<ReplayerOptions> replayer_options(const ReplayProgramOptions& options, const State& state) {
  View whole = state.unpinned();
  ReplayerOptions out;
  out.name = options.name;
  out.home = options.home;
  out.standing = options.standing;
  out.waits = options.waits;
  out.may = options.may;
  for (const std::string& right : out.may) {
    if (auto grant = bus::parse_grant(right, whole.kinds()); !grant) return grant.error();
  }
  out.play.speed = options.speed;
  out.play.paused = options.paused;
  out.play.to = whole.revision();
  out.play.from = whole.compacted();
  if (options.to.revision != 0 || options.to.time_ns != 0) {
    auto to = revision_at(options.to, whole);
    if (!to) return to.error();
    if (!*to) return Error(Code::kBadRequest, "the history starts after the end of the range");
    out.play.to = *to;
  }
  if (options.from.revision != 0 || options.from.time_ns != 0) {
    auto from = revision_at(options.from, whole);
    // A range may start before the history.
    if (!from && from.error().code == Code::kExpired) from = whole.compacted();
    if (!from) return from.error();
    // A given revision is played itself; of a given time, the changes after it.
    out.play.from = options.from.revision != 0 ? Revision(from->value() - 1) : *from;
  }
  if (out.play.from > out.play.to) {
    return Error(Code::kBadRequest, "nothing to play: the first revision, " +
                                        std::to_string(out.play.from.value() + 1) +
                                        ", is after the last, " +
                                        std::to_string(out.play.to.value()));
  }
  return out;
}

}  // namespace kubus::store
