#include "cli/history/text_replay.h"

#include <boost/json.hpp>
#include <cstdio>

#include "cli/history/arguments.h"
#include "cli/history/replay_keys.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/bus/event_generated.h"
#include "services/history/inquiry/event_text.h"
#include "services/history/replay/control.h"
#include "services/history/replay/lane_source.h"

namespace kubus::cli {
namespace {

constexpr std::chrono::seconds kAnswerTimeout{5};

class Printer {
 public:
  Printer(std::string output, const replay::Player* const* player)
      : output_(std::move(output)), player_(player) {}

  bool operator()(const kit::EventView& event) {
    if (output_ == "none") return true;
    std::string line =
        output_ == "json" ? boost::json::serialize(event_json(event, true)) : event_line(event);
    std::printf("%s\n", line.c_str());
    if ((*player_)->state().speed.mode != replay::Speed::Mode::kMax) std::fflush(stdout);
    return true;
  }

 private:
  std::string output_;
  const replay::Player* const* player_;
};

}  // namespace

Result<Range> range_of(Session& session, const std::string& from, const std::string& to) {
  auto last = end_at(session, "--to", to);
  if (!last) return last.error();
  Range out{Revision(), *last};
  if (from.empty()) return out;
  auto point = parse_point("--from", from, session.now_ns());
  if (!point) return point.error();
  auto first = start_after(session, "--from", from);
  if (!first) return first.error();
  // A revision itself belongs to the range; of a time, what happened after it.
  out.from = point->revision != 0 ? Revision(first->value() - 1) : *first;
  if (out.from >= out.to) {
    return Error(Code::kBadRequest,
                 "nothing happened between --from and --to: the range starts at revision " +
                     std::to_string(out.from.value() + 1) + " and ends at " +
                     std::to_string(out.to.value()));
  }
  return out;
}

Status replay_text(Session& session, const TextReplayOptions& options) {
  bus::Ports ports = session.host().ports();
  replay::LaneSource source(session.client(), options.lane);
  std::optional<Status> over;
  bool quit = false;
  const replay::Player* playing = nullptr;
  bus::Instant began = ports.clock.now();
  const auto history = history_range(session);
  if (!history) return history.error();
  replay::PlayerOptions play{std::max(options.range.from, history->oldest), options.range.to,
                             options.speed};
  replay::Player player(
      ports.clock, source, play, Printer(options.output, &playing), [](Revision) {},
      [&](Status s) { over = std::move(s); });
  playing = &player;
  replay::Control control(ports, session.client().options().cluster, options.name, player, source);
  Keys keys(session.host().loop(), [&](char key) {
    quit |= key == 'q';
    auto command = command_of_key(key, player.state());
    if (!command) return;
    control.obey(*command, [](const Result<replay::PlayState>& state) {
      std::string text = replay::state_json(state);
      std::fprintf(stderr, "%s\n", text.c_str());
    });
  });
  session.run_until([&] { return quit || over.has_value(); });
  std::fflush(stdout);
  if (options.output == "none") {
    double seconds = static_cast<double>((ports.clock.now() - began).count()) / 1e9;
    std::printf("%llu events in %.3f s\n", static_cast<unsigned long long>(player.state().played),
                seconds);
  }
  return over ? *over : Status();
}

Result<std::string> send_command(Session& session, const std::string& name,
                                 const std::string& command) {
  auto parsed = replay::Command::parse(command);
  if (!parsed) return parsed.error();
  bus::Ports ports = session.host().ports();
  bus::Subject reply = session.client().subjects().reply(session.client().options().actor,
                                                         "replay-" + ports.random.uuid());
  std::string text;
  auto waiting = ports.bus.subscribe(bus::Pattern::given(reply.str()), [&](const bus::Message& m) {
    text = std::string(as_text(m.payload.view()));
  });
  bool late = false;
  auto sent = ports.bus.watch_state([&](bus::BusState state) {
    if (state != bus::BusState::kConnected) return;
    ports.bus.publish(bus::Subjects::replay_control(name), replay::encode_command(command), &reply);
  });
  auto timer = ports.clock.after(kAnswerTimeout, [&] { late = true; });
  if (!session.run_until([&] { return late || !text.empty(); }))
    return Error(Code::kTimeout, "interrupted");
  if (text.empty()) return Error(Code::kNotFound, "no replay called " + name + " answers");
  auto state = replay::parse_state(text);
  if (!state) return state.error();
  return replay::state_json(state);
}

}  // namespace kubus::cli
