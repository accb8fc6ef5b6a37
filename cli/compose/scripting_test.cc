// Tests the steps that `up` submits for a project with a database, a migration and a site.
#include "cli/compose/scripting.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/parse.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/guards/guards.h"
#include "services/history/releasing/text.h"

namespace kubus::cli::compose {
namespace {

using ::testing::ElementsAre;
using Condition = Dependency::Condition;

class UpScript : public ::testing::Test {
 protected:
  enum class Is : uint8_t { kNew, kUnchanged, kChanged };

  UpScript() {
    translation_.workloads = {workload("db", "Deployment", {}),
                              workload("migrate", "Job", {{"db", Condition::kHealthy}}),
                              workload("web", "Deployment", {{"migrate", Condition::kCompleted}}),
                              workload("warm", "Job", {{"web", Condition::kHealthy}})};
  }

  static Workload workload(const char* name, const char* kind, std::vector<Dependency> after) {
    boost::json::object object{
        {"apiVersion", std::string_view(kind) == "Job" ? "batch/v1" : "apps/v1"}, {"kind", kind}};
    object["metadata"] = {
        {"name", name}, {"namespace", "shop"}, {"uid", name}, {"labels", {{kServiceLabel, name}}}};
    object["spec"] = boost::json::parse(R"({"template":{"spec":{"containers":[{"name":"c"}]}}})");
    return {name, std::move(object), std::move(after)};
  }

  // Compares the services in their order.
  void compare(const std::vector<Is>& states) {
    for (size_t i = 0; i < states.size(); ++i) {
      const Workload& one = translation_.workloads[i];
      const ObjectKey key = key_in(place_, one.object);
      const Object stored = Object::trusted(
          *key.kind, Payload(codec::from_value(*key.kind, one.object, nullptr).value()));
      const bool is_new = states[i] == Is::kNew, changes = states[i] == Is::kChanged;
      steps_.push_back(
          {.apply = {.manifest = {"", key, one.object}, .before = is_new ? Object() : stored},
           .workload = &one,
           .replaces = changes && key.kind->group == "batch",
           .renews_pods = is_new || changes});
      survey_.trials[key] = {is_new ? "created" : changes ? "configured" : "unchanged", stored};
    }
  }

  std::vector<std::string> told() const {
    std::vector<std::string> out;
    for (const auto& step : script_.plan.steps) out.push_back(releasing::text::done(*step));
    return out;
  }
  void add_guarded() {
    const Phases phases = phases_of(steps_, survey_.trials, {}).value();
    scripter_.add_each(phases.before);
    scripter_.add_transaction(phases, {&guards::kind(), "shop", "g"}, {});
    scripter_.add_each(phases.after);
  }

  Place place_{"shop", "shop"};
  Translation translation_;
  ReleaseSteps steps_;
  Survey survey_;
  Script script_{"shop"};
  Scripter scripter_{place_, translation_, survey_, Style::kEach, &script_};
};

TEST_F(UpScript, StartsEachServiceAfterItsDependencies) {
  compare({Is::kNew, Is::kNew, Is::kNew});
  scripter_.add_each(steps_);
  EXPECT_THAT(told(), ElementsAre("it has applied deployment/db", "deployment/db is healthy",
                                  "it has started job/migrate", "job/migrate has completed",
                                  "it has applied deployment/web"));
  EXPECT_EQ(script_.lines.find(3)->second.text, "job.batch/migrate created");
  EXPECT_TRUE(script_.remarks.empty());
}

TEST_F(UpScript, WritesNothingThatIsUnchanged) {
  compare({Is::kUnchanged});
  scripter_.add_each(steps_);
  EXPECT_FALSE(script_.changes_something());
  EXPECT_EQ(script_.lines.find(0)->second.text, "deployment.apps/db unchanged");
}

TEST_F(UpScript, CommitsBetweenTheMigrationAndLaterJobs) {
  compare({Is::kUnchanged, Is::kChanged, Is::kChanged, Is::kNew});
  add_guarded();
  EXPECT_THAT(told(),
              ElementsAre("deployment/db is healthy", "it has deleted job/migrate",
                          "job/migrate is gone", "it has started job/migrate",
                          "job/migrate has completed", "it has applied a transaction of 2 objects",
                          "deployment/web is healthy", "it has started job/warm"));
  EXPECT_EQ(script_.transaction, 5);
  EXPECT_EQ(script_.remarks.at(4), "web keeps its former release");
}

TEST_F(UpScript, StartsANewDatabaseBeforeTheTransaction) {
  compare({Is::kNew, Is::kNew, Is::kNew});
  EXPECT_THAT(phases_of(steps_, survey_.trials, {}).value().early, ElementsAre("db", "migrate"));
}

TEST_F(UpScript, NamesNoSecretAndNoOtherNamespace) {
  const schema::KindInfo &secrets = schema::builtin_kind("", "secrets"),
                         &maps = schema::builtin_kind("", "configmaps");
  for (const ObjectKey& key : {ObjectKey{&secrets, "shop", "a"}, ObjectKey{&maps, "other", "a"}}) {
    const releasing::Step& step = script_.add_wait(releasing::Action::AwaitEnd, key);
    EXPECT_EQ(step.title, "an object");
    EXPECT_FALSE(step.is_public);
  }
}

}  // namespace
}  // namespace kubus::cli::compose
