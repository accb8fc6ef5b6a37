// A user whose commands have a Guard, and the checker of these Guards: a revert that is due happens
// exactly once, and no other happens.
#include <fmt/format.h>

#include <boost/json.hpp>
#include <map>
#include <set>

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/guards/guards.h"
#include "tests/sim/workload/user.h"

namespace kubus::sim {
namespace {

namespace json = boost::json;

// Each command changes a ConfigMap, and some also the image of the Deployment that reads it.
class GuardedUser : public User {
 public:
  GuardedUser(Stage& stage, const Step& step)
      : User(stage, "guarded-" + step.name(), step),
        map_(key("", "configmaps", "default", step.name())),
        app_(key("apps", "deployments", "default", step.name())),
        problem_(key("kubus.io", "problems", "default", "deployment." + step.name())) {
    stage.chronicle.listen([this](const kit::EventView& event, const Object&) { observe(event); });
    ++owed_;
    start();
  }

  // It goes on until its last Guard has ended, and the image exists.
  void stop() override { stopping_ = true; }

  void check_end() override {
    if (commands_.empty()) wrong("no command was guarded");
    for (const auto& [name, command] : commands_) {
      json::value status = status_of(stage_.chronicle.find({&guards::kind(), "default", name}));
      bool unconfirmed =
          !text_in(status, "confirmBy").empty() && text_in(status, "confirmTime").empty();
      std::string_view state = text_in(status, "state");
      stage_.story.count(state == guards::kReverted ? "guard that reverts" : "guard that keeps");
      bool watches = !text_in(status, "watchUntil").empty(), due = state == guards::kReverted;
      // Faults of the cluster can harm a good release, or be the cause beside a bad one.
      std::string_view reason = text_in(status, "reason");
      bool right =
          watches && command.had_problem && (reason == "OtherCause" || reason == "Unproven");
      if (due) right = unconfirmed || (watches && (command.bad || command.had_problem));
      if (state == guards::kKept) right = !unconfirmed && !(watches && command.bad);
      if (!right) wrong(fmt::format("{} is {}: {}", name, state, text_in(status, "message")));
      if (command.reverts.size() != (due ? 1U : 0U))
        wrong(fmt::format("{} reverted {} times", name, command.reverts.size()));
      if (command.restarts > 1) wrong(name + " restarted the Deployment twice");
    }
  }

 private:
  struct Command {
    std::string before;             // the content of both objects
    bool bad = false;               // its image doesn't exist
    bool had_problem = false;       // while its Guard was the latest
    std::set<std::string> reverts;  // the ids of requests
    int restarts = 0;
  };

  static json::value status_of(const Object& guard) {
    return guard ? codec::part_to_value(guard.kind(), guard.bytes(), "status") : json::value();
  }
  static std::string image_of(const Object& app) {
    if (!app) return "";
    json::value spec = codec::part_to_value(app.kind(), app.bytes(), "spec");
    return string_in(spec.at("template").at("spec").at("containers").at(0), "image");
  }
  static std::string content_of(const Object& map, const Object& app) {
    if (!map) return "";
    return json::serialize(codec::to_value(map.kind(), map.bytes()).at("data")) + image_of(app);
  }

  void observe(const kit::EventView& event) {
    ObjectKey changed = key_of(event.event());
    if (changed.kind == nullptr) return;
    bool is_guard = *changed.kind == guards::kind() && changed.name.starts_with(name_ + "-");
    if (auto latest = commands_.find(fmt::format("{}-{}", name_, count_));
        changed == problem_ && latest != commands_.end())
      latest->second.had_problem = true;
    // The content before a request is that after the previous one.
    if (changed == map_ || changed == app_) {
      if (std::exchange(request_, string_of(event->request_id())) != request_)
        before_ = content_of(objects_[map_], objects_[app_]);
      objects_[changed] = *event.object();
    }
    if (is_guard && event->type() == wire::EventType::Added) {
      commands_[changed.name] = {.before = before_,
                                 .bad = image_of(objects_[app_]) == "web:none",
                                 .had_problem = static_cast<bool>(stage_.chronicle.find(problem_))};
    }
    auto guard = guards::guard_behind(text_of(event->actor()), text_of(event->source()));
    if (is_guard) guard = changed;
    if (!guard || !commands_.contains(guard->name)) return;
    Command& command = commands_.at(guard->name);
    if (text_of(event->manager()) == "kubus-guard" && command.reverts.empty()) ++command.restarts;
    if (text_of(event->manager()) == "kubus-undo") command.reverts.insert(request_);
    if (!is_guard || event.object()->field("status.state") != guards::kReverted) return;
    if (!command.reverts.contains(string_of(event->request_id())))
      wrong(guard->name + " reports its revert in another transaction");
    if (std::string now = content_of(objects_[map_], objects_[app_]); now != command.before)
      wrong(fmt::format("{} has restored {}, not {}", guard->name, now, command.before));
  }

  void act() override {
    if (under_way_ > 0 || owed_ == 0) return;
    ObjectKey last{&guards::kind(), "default", fmt::format("{}-{}", name_, count_)};
    Object guard = stage_.chronicle.find(last);
    if (!guard && sent_) return send(*sent_);  // a command that got no answer may still arrive
    sent_.reset();
    if (guard && !guards::has_ended(guard.field("status.state").value_or(""))) {
      if (ports_.random.below(8) == 0) confirm(last);
      return;
    }
    std::string image = image_of(stage_.chronicle.find(app_));
    if (image.empty() || image == "web:none") return call(command("web:1"), [](const auto&) {});
    if (stopping_) {
      --owed_;
      return User::stop();
    }
    const std::array<std::string, 4> images{image, "web:none", "web:none", "web:2"};
    const std::array specs{R"({"watchSeconds":10})", R"({"confirmSeconds":6})",
                           R"({"watchSeconds":10,"confirmSeconds":6})", R"({"watchSeconds":10})"};
    last.name = fmt::format("{}-{}", name_, ++count_);
    sent_ = command(images.at(ports_.random.below(images.size())));
    json::object object{{"spec", json::parse(specs.at(ports_.random.below(specs.size())))}};
    make_object(object, "metadata")["name"] = last.name;
    // A repetition fails as a whole, because the name is taken.
    sent_->operations.push_back(
        std::move(kit::create_request(*last.kind, last.ns, object, {}).value().operations[0]));
    send(*sent_);
  }

  void send(const wire::RequestT& request) {
    call(request, [](const auto&) {});
  }

  wire::RequestT command(const std::string& image) {
    json::value app = deployment(app_.name, image, step_);
    json::value& container = app.at("spec").at("template").at("spec").at("containers").at(0);
    container.as_object()["envFrom"] =
        json::parse(fmt::format(R"([{{"configMapRef":{{"name":"{}"}}}}])", map_.name));
    return apply_request({{map_, fmt::format(R"({{"data":{{"command":"{}"}}}})", count_)},
                          {app_, json::serialize(app)}});
  }

  void confirm(const ObjectKey& guard) {
    call(kit::merge_patch_request(guard,
                                  R"({"metadata":{"annotations":{"kubus.io/confirmed":"1"}}})", {}),
         [](const auto&) {});
  }

  void wrong(const std::string& what) { stage_.story.wrong("guards", what); }

  ObjectKey map_, app_, problem_;
  int count_ = 0;
  bool stopping_ = false;
  std::optional<wire::RequestT> sent_;       // the latest guarded command, until its Guard is seen
  std::map<std::string, Command> commands_;  // by the name of their Guard
  std::map<ObjectKey, Object> objects_;
  std::string request_, before_;  // the last request that changed them, and the content before it
};

}  // namespace

std::unique_ptr<User> make_guarded_user(Stage& stage, const Step& step) {
  return std::make_unique<GuardedUser>(stage, step);
}

}  // namespace kubus::sim
