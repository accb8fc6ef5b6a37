#include "cli/history/replay_program.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>
#include <csignal>
#include <cstdio>

#include "cli/history/text_replay.h"

namespace kubus::cli {
namespace {

constexpr std::chrono::milliseconds kCheckProgramEvery{50};
constexpr int kInterruptedExitCode = 128 + SIGINT;

class ProgramRun {
 public:
  ProgramRun(Session& session, PrivateReplay& replay, std::string name, ChildProcess& program)
      : session_(session), replay_(replay), name_(std::move(name)), program_(program) {}

  Result<int> wait(std::optional<bus::Duration> timeout, const std::string& timeout_text) {
    while (program_.runs()) {
      if (!session_.run_for(kCheckProgramEvery)) {
        program_.stop(SIGINT);
        return kInterruptedExitCode;
      }
      if (const ChildProcess* ended = replay_.ended())
        return Error(Code::kUnavailable, ended->name() + ": " + ended->last_error());
      update_phase();
      if (phase_ == Phase::kPlaying || !timeout || clock_.now() - since_ < *timeout) continue;
      if (phase_ == Phase::kWaiting) {
        return Error(Code::kTimeout,
                     fmt::format("the program didn't follow any events within {}; connect it with "
                                 "the file $KUBUS_REPLAY_CREDENTIALS, or raise --timeout",
                                 timeout_text));
      }
      std::fprintf(stderr, "the program still runs %s after the last event; sending SIGTERM\n",
                   timeout_text.c_str());
      program_.stop(SIGTERM);
    }
    update_phase();
    if (phase_ == Phase::kWaiting)
      std::fprintf(stderr, "the program ended before it followed any events\n");
    return program_.exit_code();
  }

 private:
  enum class Phase : uint8_t { kWaiting, kPlaying, kEnded };

  void update_phase() {
    auto answer = send_command(session_, name_, "state");
    if (!answer) return;  // a busy replay answers the next request
    boost::json::value state = boost::json::parse(*answer);
    Phase phase = state.at("paused").as_bool()  ? Phase::kWaiting
                  : state.at("ended").as_bool() ? Phase::kEnded
                                                : Phase::kPlaying;
    if (phase <= phase_) return;
    phase_ = phase;
    since_ = clock_.now();
  }

  Session& session_;
  PrivateReplay& replay_;
  std::string name_;
  ChildProcess& program_;
  bus::Clock& clock_ = session_.host().ports().clock;
  Phase phase_ = Phase::kWaiting;
  bus::Instant since_ = clock_.now();
};

}  // namespace

Result<int> play_to_program(const Invocation& call, PrivateReplayOptions options) {
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  options.api = "127.0.0.1:0";  // the gateway answers questions such as `why`
  options.range.emplace_back("--wait");
  auto replay = PrivateReplay::start(options);
  if (!replay) return replay.error();
  const Layout& layout = (*replay)->layout();
  auto session = Session::open(layout);
  if (!session) return session.error();
  // The last two keep a program that calls kubectl or kubus away from the user's real cluster.
  auto program = ChildProcess::start_attached(
      call.words, {"KUBUS_REPLAY_CREDENTIALS=" + (*replay)->program_credentials(),
                   "KUBECONFIG=" + layout.kubeconfig(), "KUBUS_STATE=" + layout.dir});
  if (!program) return program.error();
  return ProgramRun(**session, **replay, options.name, **program)
      .wait(*timeout, call.options.text("timeout"));
}

}  // namespace kubus::cli
