#include "cli/history/replay_session.h"

#include <cstdio>

#include "agents/machine/interface/private_replay.h"
#include "cli/history/replay_keys.h"
#include "services/history/replay/control.h"

namespace kubus::cli {
namespace {

constexpr std::chrono::milliseconds kPollEvery{100};

// Requests the replay's state, sends the command that the key means in that state, and prints the
// answer.
class KeyForwarder {
 public:
  KeyForwarder(Session& session, std::string name)
      : ports_(session.host().ports()),
        name_(std::move(name)),
        reply_(session.client().subjects().reply(session.client().options().actor,
                                                 "keys-" + ports_.random.uuid())) {
    answers_ = ports_.bus.subscribe(bus::Pattern::given(reply_.str()),
                                    [this](const bus::Message& m) { on_answer(m); });
  }

  void press(char key) {
    key_ = key;
    send("state");
  }

 private:
  void send(const std::string& words) {
    ports_.bus.publish(bus::Subjects::replay_control(name_), replay::encode_command(words),
                       &reply_);
  }

  void on_answer(const bus::Message& message) {
    auto state = replay::parse_state(as_text(message.payload.view()));
    char key = std::exchange(key_, '\0');
    if (key == '\0' || !state) {
      std::fprintf(stderr, "%s\n", replay::state_json(state).c_str());
    } else if (auto command = command_of_key(key, *state)) {
      send(command->str());
    }
  }

  bus::Ports ports_;
  std::string name_;
  bus::Subject reply_;
  char key_ = '\0';
  std::unique_ptr<bus::Subscription> answers_;
};

}  // namespace

Status control_replay(Session& session, const std::string& name, PrivateReplay& replay) {
  KeyForwarder forwarder(session, name);
  bool quit = false;
  Keys keys(session.host().loop(), [&](char key) {
    quit |= key == 'q';
    forwarder.press(key);
  });
  ChildProcess* ended = nullptr;
  std::unique_ptr<bus::Timer> timer;
  std::function<void()> poll = [&] {
    ended = replay.ended();
    timer = session.host().ports().clock.after(kPollEvery, poll);
  };
  poll();
  session.run_until([&] { return quit || ended != nullptr; });
  if (ended == nullptr || ended->exit_code() == 0) return {};
  return Error(Code::kUnavailable, ended->name() + ": " + ended->last_error());
}

}  // namespace kubus::cli
