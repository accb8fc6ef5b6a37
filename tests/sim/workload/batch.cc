// Users of Jobs, CronJobs and DaemonSets.
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "services/controllers/owners.h"
#include "tests/sim/workload/user.h"
#include "tests/sim/workload/variety.h"

namespace kubus::sim {
namespace {

namespace json = boost::json;

constexpr const char* kLabel = "daemons";

// Its Pods end by themselves after some seconds.
json::object job_spec(int completions, int parallelism, uint64_t seconds) {
  json::value pod = pod_template("job", "web:1", "100m");
  pod.at("spec").as_object()["restartPolicy"] = "Never";
  pod.at("metadata").as_object()["annotations"] = {
      {"kubus.io/fake-exit", "0 after " + std::to_string(seconds) + "s"}};
  return {{"completions", completions},
          {"parallelism", parallelism},
          {"backoffLimit", 1000},
          {"template", std::move(pod)}};
}

// Creates Jobs; every other one is indexed.
class JobUser : public User {
 public:
  JobUser(Stage& stage, const Step& step) : User(stage, "user-jobs", step) { start(); }

 private:
  void act() override {
    auto up_to = [this](const char* option) {
      return 1 +
             static_cast<int>(ports_.random.below(static_cast<uint64_t>(step_.number(option, 4))));
    };
    json::object spec =
        job_spec(up_to("completions"), up_to("parallelism"), 1 + ports_.random.below(5));
    if (++count_ % 2 == 0) spec["completionMode"] = "Indexed";
    std::string name = varied_name(count_, ports_.random);
    create("batch", "jobs", "default", {{"metadata", {{"name", name}}}, {"spec", std::move(spec)}});
  }
  int count_ = 0;
};

// Creates a CronJob that starts a Job each minute, and suspends it at its first start after the
// faults.
class CronJobUser : public User {
 public:
  CronJobUser(Stage& stage, const Step& step) : User(stage, "user-" + step.name(), step) { act(); }
  void stop() override {
    User::stop();
    ++owed_;
    stage_.chronicle.listen(
        [this, seen = false](const kit::EventView& event, const Object& before) mutable {
          bool starts = !before && event.builtin_resource() == "jobs" &&
                        controllers::controller_of(*event.object()).name == step_.name();
          if (starts && !std::exchange(seen, true)) suspend();
        });
  }

 private:
  void act() override {
    auto deadline = step_.duration("deadline", std::chrono::minutes(2)) / std::chrono::seconds(1);
    json::object spec{{"schedule", "* * * * *"},
                      {"startingDeadlineSeconds", deadline},
                      {"jobTemplate", {{"spec", job_spec(1, 1, 2)}}}};
    create("batch", "cronjobs", "default",
           {{"metadata", {{"name", step_.name()}}}, {"spec", std::move(spec)}},
           [this](const Result<Object>& made) {
             if (!made && made.error().code != Code::kAlreadyExists)
               again_ = ports_.clock.after(std::chrono::seconds(1), [this] { act(); });
           });
  }
  void suspend() {
    patch(key("batch", "cronjobs", "default", step_.name()), R"({"spec":{"suspend":true}})", {},
          [this](const Result<Object>& answer) { answer ? void(--owed_) : suspend(); });
  }
  std::unique_ptr<bus::Timer> again_;
};

// Adds the label that DaemonSets select to random nodes, and removes it.
class Labeller : public User {
 public:
  Labeller(Stage& stage, const Step& step) : User(stage, "labeller", step) { start(); }

 private:
  void act() override {
    std::vector<Object> nodes = stage_.chronicle.all("nodes");
    if (nodes.empty()) return;
    const Object& node = nodes[ports_.random.below(nodes.size())];
    json::value next = node.label(kLabel) ? json::value(nullptr) : json::value("yes");
    patch(node.key(),
          json::serialize(json::object{{"metadata", {{"labels", {{kLabel, std::move(next)}}}}}}));
  }
};

}  // namespace

json::value daemon_set(const std::string& name, const std::string& image, const Step& step) {
  json::value pod = pod_template(name, image, step.text("cpu", "200") + "m");
  pod.at("spec").as_object()["nodeSelector"] = {{kLabel, "yes"}};
  return {
      {"metadata", {{"name", name}}},
      {"spec", {{"selector", {{"matchLabels", {{"app", name}}}}}, {"template", std::move(pod)}}}};
}

std::unique_ptr<User> make_job_user(Stage& stage, const Step& step) {
  return std::make_unique<JobUser>(stage, step);
}
std::unique_ptr<User> make_cron_job_user(Stage& stage, const Step& step) {
  return std::make_unique<CronJobUser>(stage, step);
}
std::unique_ptr<User> make_labeller(Stage& stage, const Step& step) {
  return std::make_unique<Labeller>(stage, step);
}

}  // namespace kubus::sim
