// A user whose commands create, change or delete two ConfigMaps, and who undoes most of them.
#include <fmt/format.h>

#include <algorithm>

#include "bus/kit/request_group.h"
#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/history/undo/undo.h"
#include "tests/sim/workload/user.h"

namespace kubus::sim {
namespace {

// An undo blocks on its source, and the simulator has one thread. So the undo runs again from its
// start after each answer, and this source repeats the answers that it has.
struct RepeatingSource : inquiry::Source {
  Result<kit::Answer> call(wire::RequestT request) override {
    if (next < answers.size()) return answers[next++];
    if (!unanswered) unanswered = std::move(request);
    return Error(Code::kUnavailable, "the answer is still missing");
  }
  const schema::Registry& kinds() const override { return schema::builtin_registry(); }
  int64_t now_ns() override { return began_ns; }

  std::vector<Result<kit::Answer>> answers;
  size_t next = 0;
  std::optional<wire::RequestT> unanswered;
  int64_t began_ns = 0;
};

// Commands write the annotation "command". The annotation "other" belongs to no command.
class Undoer : public User {
 public:
  Undoer(Stage& stage, const Step& step) : User(stage, "undoer", step) {
    stage.chronicle.listen([this](const kit::EventView& event, const Object& before) {
      if (event->type() == wire::EventType::Modified &&
          text_of(event->request_id()).starts_with("undo-") &&
          event.object()->annotation("other") != before.annotation("other"))
        wrong("it reverts a change of " + before.key().str() + " that isn't part of the command");
    });
    start();
  }

  void check_end() override {
    if (undone_.empty()) wrong("nothing was undone");
    for (const auto& [changes, at] : undone_) {
      auto [first, last] = std::ranges::minmax(changes);
      // A pause of ten seconds ends a command.
      if (stage_.past.event(last)->time() - stage_.past.event(first)->time() > 9 * std::nano::den)
        continue;
      stage_.story.count("undo");
      for (Revision change : changes) {
        ObjectKey map = key_of(stage_.past.event(change).event());
        std::string was = command_in(map, Revision(first.value() - 1)), is = command_in(map, at);
        if (was != is)
          wrong(fmt::format("{} has command {} after the undo of revision {}, not {}", map.str(),
                            is, change.value(), was));
      }
    }
  }

 private:
  static constexpr size_t kMaps = 2;
  static ObjectKey map(uint64_t number) {
    return key("", "configmaps", "default", fmt::format("undone-{}", number));
  }

  std::string command_in(const ObjectKey& k, Revision at) {
    const kit::EventView* version = stage_.past.version(k, at);
    return std::string(version ? version->object()->annotation("command").value_or("") : "none");
  }

  void act() override {
    if (under_way_ > 0) return;
    changes_.clear();
    std::string text =
        fmt::format(R"({{"metadata":{{"annotations":{{"command":"{}"}}}}}})", ++count_);
    for (size_t i = 0; i < kMaps; ++i) {
      bool deletes = stage_.chronicle.find(map(i)) && ports_.random.below(4) == 0;
      wire::RequestT request =
          deletes ? kit::delete_request(map(i), std::nullopt, {}) : apply_request({{map(i), text}});
      request.id = kit::id_in_group(fmt::format("command-{}", count_));
      call(std::move(request), [this](const Result<kit::Answer>& answer) {
        // An undo returns fields to their former managers.
        if (!answer && answer.error().code == Code::kConflict) wrong(answer.error().message);
        if (answer) changes_.emplace_back(answer->outcome().revision());
        if (changes_.size() < kMaps || ports_.random.below(4) == 0) return;
        source_ = {};
        source_.began_ns = ports_.clock.wall_ns();
        continue_undo();
      });
    }
  }

  Result<Revision> undo() {
    source_.next = 0;
    auto plan = undo::plan_undo(source_, changes_.front().value());
    if (!plan) return plan.error();
    Status s = undo::execute_undo(source_, &*plan);
    if (s) s = undo::check_complete(*plan, "it is incomplete");
    if (!s) return s.error();
    return plan->undone_at;
  }

  void continue_undo() {
    Result<Revision> at = undo();
    if (!source_.unanswered)
      return at ? void(undone_.emplace_back(changes_, *at)) : wrong(at.error().message);
    if (ports_.random.below(16) == 0)
      patch(map(ports_.random.below(kMaps)),
            fmt::format(R"({{"metadata":{{"annotations":{{"other":"{}"}}}}}})", ++count_));
    call(*std::exchange(source_.unanswered, std::nullopt), [this](Result<kit::Answer> answer) {
      if (!answer && answer.error().code == Code::kTimeout) return;
      source_.answers.push_back(std::move(answer));
      continue_undo();
    });
  }

  void wrong(const std::string& what) { stage_.story.wrong("undo", what); }

  int count_ = 0;
  std::vector<Revision> changes_;  // of the latest command
  RepeatingSource source_;
  std::vector<std::pair<std::vector<Revision>, Revision>> undone_;  // commands, and their undos
};

}  // namespace

std::unique_ptr<User> make_undoer(Stage& stage, const Step& step) {
  return std::make_unique<Undoer>(stage, step);
}

}  // namespace kubus::sim
