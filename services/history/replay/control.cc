#include "services/history/replay/control.h"

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <charconv>

#include "bus/kit/reports.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::replay {
namespace {

constexpr int64_t kNanosPerMicro = 1000;
constexpr size_t kMaxBytes = 256;

std::string_view next_word(std::string_view* rest) {
  size_t begin = rest->find_first_not_of(" \t\r\n");
  if (begin == std::string_view::npos) return *rest = {};
  size_t end = std::min(rest->find_first_of(" \t\r\n", begin), rest->size());
  std::string_view word = rest->substr(begin, end - begin);
  rest->remove_prefix(end);
  return word;
}

bool number(std::string_view text, uint64_t* out) {
  auto [end, code] = std::from_chars(text.data(), text.data() + text.size(), *out);
  return !text.empty() && code == std::errc() && end == text.data() + text.size();
}

Error not_understood(std::string_view text) {
  return Error(Code::kBadRequest,
               "the commands are state, pause, resume, step [N], seek REVISION or TIME, and speed "
               "N, max or step; not \"" +
                   std::string(utf8_prefix(text, kMaxBytes)) + "\"");
}

boost::json::object report_of(const Result<PlayState>& state) {
  if (!state) return {{"error", state.error().message}};
  const PlayState& s = *state;
  boost::json::object out{{"position", s.position.value()}};
  if (s.time_ns != 0) out["time"] = codec::format_micro_time(s.time_ns / kNanosPerMicro);
  out["from"] = s.from.value();
  out["to"] = s.to.value();
  out["speed"] = s.speed.str();
  out["paused"] = s.paused;
  out["ended"] = s.ended;
  out["played"] = s.played;
  return out;
}

}  // namespace

Result<Command> Command::parse(std::string_view text) {
  std::string_view rest = text;
  std::string_view verb = next_word(&rest), argument = next_word(&rest);
  if (!next_word(&rest).empty()) return not_understood(text);
  Command out;
  if (verb == "speed") {
    auto speed = Speed::parse(argument);
    if (!speed) return speed.error();
    out.what = What::kSpeed;
    out.speed = *speed;
    return out;
  }
  if (verb == "step") {
    out.what = What::kStep;
    if (!argument.empty() && (!number(argument, &out.steps) || out.steps == 0))
      return not_understood(text);
    return out;
  }
  if (verb == "seek") {
    out.what = What::kSeek;
    uint64_t revision = 0;
    if (number(argument, &revision)) {
      out.revision = Revision(revision);
      return out;
    }
    auto time = codec::parse_micro_time(argument);
    if (!time) return not_understood(text);
    out.time_ns = *time * kNanosPerMicro;
    return out;
  }
  if (!argument.empty()) return not_understood(text);
  if (verb == "pause") {
    out.what = What::kPause;
  } else if (verb == "resume") {
    out.what = What::kResume;
  } else if (verb != "state") {
    return not_understood(text);
  }
  return out;
}

std::string Command::str() const {
  switch (what) {
    case What::kState:
      return "state";
    case What::kPause:
      return "pause";
    case What::kResume:
      return "resume";
    case What::kStep:
      return "step " + std::to_string(steps);
    case What::kSpeed:
      return "speed " + speed.str();
    case What::kSeek:
      return "seek " + (time_ns == 0 ? std::to_string(revision.value())
                                     : codec::format_micro_time(time_ns / kNanosPerMicro));
  }
  return "";
}

Buffer encode_command(const std::string& words) {
  return kit::encode_report(kit::Report::kReplayCommand, boost::json::object{{"words", words}});
}

Result<PlayState> parse_state(std::string_view message) {
  auto value = kit::decode_report(kit::Report::kReplayState, as_bytes(message));
  if (!value) return Error(Code::kInternal, "the replay's answer can't be read");
  const auto* o = value->if_object();
  auto text = [&](const char* name) {
    const auto* v = o->if_contains(name);
    return v && v->is_string() ? std::string(v->get_string()) : std::string();
  };
  auto number = [&](const char* name) {
    const auto* v = o->if_contains(name);
    return v && v->is_int64() ? static_cast<uint64_t>(v->get_int64()) : 0;
  };
  auto flag = [&](const char* name) {
    const auto* v = o->if_contains(name);
    return v && v->is_bool() && v->get_bool();
  };
  if (o->contains("error")) return Error(Code::kBadRequest, text("error"));
  auto speed = Speed::parse(text("speed"));
  if (!speed) return Error(Code::kInternal, "the replay's answer has no valid speed");
  PlayState out;
  out.position = Revision(number("position"));
  out.time_ns = codec::parse_micro_time(text("time")).value_or(0) * kNanosPerMicro;
  out.from = Revision(number("from"));
  out.to = Revision(number("to"));
  out.speed = *speed;
  out.paused = flag("paused");
  out.ended = flag("ended");
  out.played = number("played");
  return out;
}

std::string state_json(const Result<PlayState>& state) {
  return boost::json::serialize(report_of(state));
}

Control::Control(bus::Ports ports, ClusterName home, std::string_view name, Player& player,
                 Source& source)
    : ports_(ports), home_(std::move(home)), player_(player), source_(source) {
  subscription_ =
      ports_.bus.subscribe(bus::Pattern::given(bus::Subjects::replay_control(name).str()),
                           [this](const bus::Message& m) { on_message(m); });
}

void Control::obey(const Command& command, std::function<void(Result<PlayState>)> done) {
  switch (command.what) {
    case Command::What::kState:
      break;
    case Command::What::kPause:
      player_.pause();
      break;
    case Command::What::kResume:
      player_.resume();
      break;
    case Command::What::kStep:
      player_.step(command.steps);
      break;
    case Command::What::kSpeed:
      player_.set_speed(command.speed);
      break;
    case Command::What::kSeek:
      if (command.time_ns != 0) {
        return source_.revision_at(
            command.time_ns, lifetime_.bind([this, done = std::move(done)](Result<Revision> found) {
              Status moved = found ? player_.seek(*found) : Status(found.error());
              done(moved ? Result<PlayState>(player_.state()) : moved.error());
            }));
      }
      if (Status moved = player_.seek(command.revision); !moved) return done(moved.error());
      break;
  }
  done(player_.state());
}

// The subject doesn't name the sender, but the reply subject does. Only the administrator may send
// commands.
void Control::on_message(const bus::Message& message) {
  if (!home_.reply_belongs_to(message.reply, "admin")) return;
  if (message.payload.size() > kMaxBytes) return;
  auto request = kit::decode_report(kit::Report::kReplayCommand, message.payload.view());
  auto answer = lifetime_.bind([this, to = message.reply,
                                as_json = !request](const Result<PlayState>& state) {
    ports_.bus.publish(bus::Subject::received(to),
                       kit::encode_answer(kit::Report::kReplayState, report_of(state), as_json));
  });
  auto command =
      Command::parse(request ? text_in(*request, "words") : as_text(message.payload.view()));
  command ? obey(*command, answer) : answer(command.error());
}

}  // namespace kubus::replay
