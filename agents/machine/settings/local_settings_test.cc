#include "agents/machine/settings/local_settings.h"

#include <gmock/gmock.h>

#include <boost/json.hpp>

#include "agents/machine/state/settings.h"
#include "bus/kit/requests.h"
#include "services/common/kinds/settings/cluster_settings.h"

namespace kubus::machine {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

SettingsDifference against(const LocalSettings& local, const char* spec) {
  return compare_settings(local, boost::json::parse(spec).as_object());
}

LocalSettings agreed_on_hours(int64_t hours) {
  LocalSettings local;
  local.config.keep_hours = hours;
  agree_on_copied_settings(&local.config);
  return local;
}

TEST(LocalSettings, EachSharedSettingIsAFieldOfTheObject) {
  for (const Setting& s : all_settings()) {
    if (s.key.empty()) continue;
    boost::json::object object;
    boost::json::value usual = s.field.get({});
    object["metadata"].emplace_object()["name"] = "cluster";
    object["spec"].emplace_object()[s.key] = usual.is_null() ? 1 : usual;
    EXPECT_EQ(static_cast<bool>(kit::create_request(*settings::key().kind, "", object, {})),
              s.is_shared())
        << s.key;
  }
}

TEST(LocalSettings, TheSideThatHasChangedWins) {
  LocalSettings local = agreed_on_hours(5);
  EXPECT_THAT(against(local, R"({"keepHours":5,"auditAccess":false})").outdated, IsEmpty());
  EXPECT_THAT(against(local, "{}").outdated, ElementsAre("keepHours"));
  local.config.keep_hours = 7;
  SettingsDifference both = against(local, R"({"keepHours":6,"auditAccess":true})");
  EXPECT_THAT(both.chosen, ElementsAre("keepHours"));
  EXPECT_THAT(both.outdated, ElementsAre("auditAccess"));
}

TEST(LocalSettings, RootCanInsistOnTheValueInForce) {
  LocalSettings local = agreed_on_hours(5);
  choose_setting("keepHours", &local.config);
  EXPECT_THAT(against(local, R"({"keepHours":1})").chosen, ElementsAre("keepHours"));
  EXPECT_THAT(against(local, R"({"keepHours":5,"undecided":["keepHours"]})").chosen,
              ElementsAre("keepHours"));
}

TEST(LocalSettings, AnUpgradedMachineKeepsItsValueUntilSomebodyDecides) {
  LocalSettings local;
  local.config.keep_hours = 72;
  EXPECT_THAT(against(local, "{}").disputed, ElementsAre("keepHours"));
  local.agree({"keepHours"}, local.values());
  EXPECT_THAT(against(local, R"({"undecided":["keepHours"]})").outdated, IsEmpty());
  EXPECT_THAT(against(local, "{}").outdated, ElementsAre("keepHours"));
}

TEST(LocalSettings, ARestoreTakesNoOrderBack) {
  LocalSettings local;
  local.config.stream_deleted = 9;
  agree_on_copied_settings(&local.config);
  EXPECT_THAT(against(local, R"({"streamDeleted":4})").chosen, ElementsAre("streamDeleted"));
  local.take({"streamDeleted"}, {});
  EXPECT_EQ(local.config.stream_deleted, 9U);
}

TEST(LocalSettings, NoValueOfTheObjectIsTakenForAPath) {
  LocalSettings local = agreed_on_hours(5);
  const char* spec =
      R"({"keepHours":5,"oidcCA":"/missing","backupSchedules":[{"destination":"/etc","everySeconds":60},{"destination":"offsite","everySeconds":9}]})";
  SettingsDifference difference = against(local, spec);
  EXPECT_TRUE(difference.valid);
  EXPECT_THAT(difference.outdated, ElementsAre("oidcCA"));
  local.config.backup_destination = "/backups";
  local.config.backup_destination_name = "offsite";
  local.take({kScheduleKey}, against(local, spec).wanted);
  EXPECT_EQ(local.schedule, (BackupSchedule{"/backups", std::chrono::seconds(9)}));
}

}  // namespace
}  // namespace kubus::machine
