#include "agents/machine/user_backups/rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/backups/user_order.h"

namespace kubus::machine {
namespace {

Object with_metadata(const char* resource, const std::string& fields) {
  const schema::KindInfo& kind = schema::builtin_kind("", resource);
  return *Object::from(
      kind, Payload(*codec::from_json(kind, "{\"metadata\":{" + fields + "}}", nullptr)));
}

Object limited_namespace(const std::string& limits) {
  return with_metadata("namespaces",
                       R"("annotations":{"kubus.io/user-backups":")" + limits + "\"}");
}

TEST(UserBackups, OnlyAProtectedCopyEndsTheProblem) {
  using enum backups::Reading;
  for (auto reading : {kCommand, kDatabase, kSnapshot}) EXPECT_TRUE(ensures_consistency(reading));
  for (auto reading : {kUnknown, kUnchanged, kChanged}) EXPECT_FALSE(ensures_consistency(reading));
}

TEST(UserBackups, TakeLimitsFromTheClusterAndThenFromTheNamespace) {
  auto limits = user_limits_of(
      {limited_namespace("keep=2, size=1Mi"), limited_namespace("keep=3,interval=0s")});
  ASSERT_TRUE(limits);
  EXPECT_EQ(limits->keep, 3);
  EXPECT_EQ(limits->bytes, 1 << 20);
  EXPECT_EQ(limits->interval.count(), 0);
  EXPECT_EQ(limits->timeout, UserLimits().timeout);
  for (const char* bad : {"keep", "keep=-1", "size=0", "size=big", "timeout=0s", "rate=1s", ","})
    EXPECT_FALSE(user_limits_of({limited_namespace(bad)})) << bad;
}

TEST(UserBackups, LeaveRoomForScheduledOnes) {
  constexpr int64_t kGiB = 1 << 30;
  EXPECT_EQ(spare_bytes(100, 30), 10);
  EXPECT_EQ(spare_bytes(100, 19), 0);
  EXPECT_EQ(spare_bytes(1000 * kGiB, 11 * kGiB), kGiB);
}

TEST(UserBackups, ShowOnlyWhatIsProvablyOfTheNamespace) {
  const BackupKey key("secret");
  const Object ns = with_metadata("namespaces", R"("name":"shop","uid":"now")");
  auto claim = [](const std::string& uid) {
    return with_metadata("persistentvolumeclaims",
                         R"("namespace":"shop","name":"data","uid":")" + uid + "\"");
  };
  SavedClaim saved{"shop", "data", "n1", "c.volumes/" + key.repository_name(claim("1")) + ".2",
                   "0123abcd"};
  EXPECT_TRUE(belongs_to(saved, key, ns, {claim("1")}));
  EXPECT_FALSE(belongs_to(saved, key, ns, {claim("2")}));
  EXPECT_FALSE(belongs_to(saved, key, ns, {}));
  saved.ns_uid = "earlier";
  EXPECT_FALSE(belongs_to(saved, key, ns, {claim("1")}));
  saved.ns_uid = "now";
  EXPECT_TRUE(belongs_to(saved, key, ns, {}));
  saved.repository = "c.volumes/bank_data_0123456789abcdef";
  EXPECT_FALSE(belongs_to(saved, key, ns, {}));
}

TEST(UserBackups, KeepTheLastBackupOfAClaimLongest) {
  using ::testing::UnorderedElementsAre;
  const BackupManifest db{"k", {{"shop", "db"}}}, web{"k", {{"shop", "web"}}};
  const BackupManifests all{{"1", db}, {"2", web}, {"3", web}, {"4", web}};
  EXPECT_THAT(surplus_backups(all, "4", 9), UnorderedElementsAre());
  EXPECT_THAT(surplus_backups(all, "4", 3), UnorderedElementsAre("2"));
  EXPECT_THAT(surplus_backups(all, "4", 1), UnorderedElementsAre("1", "2", "3"));
  EXPECT_THAT(surplus_backups(all, "2", 2), UnorderedElementsAre("3", "4"));
  BackupManifest torn = db;
  torn.claims[0].consistency.reading = backups::Reading::kChanged;
  EXPECT_THAT(surplus_backups({{"1", db}, {"2", torn}, {"3", torn}}, "3", 2),
              UnorderedElementsAre("2"));
}

TEST(UserBackups, OrdersStayWithinTheClaim) {
  using backups::UserOrder;
  EXPECT_TRUE(UserOrder::parse("", {"list", "", ""}));
  EXPECT_TRUE(UserOrder::parse("data", {"fetch", "b", "-a b/..c\n"}));
  for (const char* path : {"..", "a/../../b", "/etc", "a//b"})
    EXPECT_FALSE(UserOrder::parse("data", {"fetch", "b", path})) << path;
  EXPECT_FALSE(UserOrder::parse("", {"fetch", "b", "a"}));
  EXPECT_FALSE(UserOrder::parse("data/fetch", {"list", "", ""}));
  EXPECT_FALSE(UserOrder::parse("data", {"fetch", "../b", "a"}));
  EXPECT_FALSE(UserOrder::parse("data", {"fetch"}));
}

TEST(UserBackups, ARestoreNamesExactlyOneSource) {
  using backups::UserOrder;
  const auto order = UserOrder::parse("copy", {"replace", "b", "shop/data"});
  ASSERT_TRUE(order);
  EXPECT_EQ(order->source.ns, "shop");
  EXPECT_EQ(order->source.name, "data");
  EXPECT_THAT(order->words(), ::testing::ElementsAre("replace", "b", "shop/data"));
  for (const char* source : {"", "data", "/data", "shop/", "shop/data/x", "../data"})
    EXPECT_FALSE(UserOrder::parse("copy", {"restore", "b", source})) << source;
  EXPECT_FALSE(UserOrder::parse("", {"restore", "b", "shop/data"}));
  EXPECT_FALSE(UserOrder::parse("copy", {"restore", "", "shop/data"}));
}

}  // namespace
}  // namespace kubus::machine
