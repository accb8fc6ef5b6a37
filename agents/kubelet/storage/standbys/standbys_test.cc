#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "agents/kubelet/storage/standbys/leases/lease_grant.h"
#include "agents/kubelet/storage/standbys/round_history.h"
#include "agents/kubelet/storage/standbys/standby_record.h"
#include "agents/kubelet/storage/standbys/validity.h"
#include "services/common/host/node/pool/standby_records.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

TEST(SourceOfAStandby, FollowsTheStoreWithoutARestore) {
  EXPECT_EQ(next_source_step({.has_standby = true}), SourceStep::kSend);
  EXPECT_EQ(next_source_step({.has_standby = true, .fails_over = true}), SourceStep::kWait);
  EXPECT_EQ(next_source_step({.has_left = true}), SourceStep::kSetAside);
  EXPECT_EQ(next_source_step({}), SourceStep::kEnd);
}

TEST(SourceOfAStandby, NeverReturnsToOldFilesByARestore) {
  for (const bool has_standby : {true, false}) {
    SourceFindings found{.has_standby = has_standby, .is_restored = true};
    EXPECT_EQ(next_source_step(found), SourceStep::kWait);
    for (const Confirmation answer : {Confirmation::kUndecided, Confirmation::kSuperseded}) {
      found.answer = answer;
      EXPECT_EQ(next_source_step(found), SourceStep::kWait);
    }
    found.answer = Confirmation::kValid;
    EXPECT_NE(next_source_step(found), SourceStep::kWait);
  }
}

TEST(SourceOfAStandby, LeavesItsNewerFilesInPlaceIfARestoreNamesAnotherNode) {
  SourceFindings found{.has_left = true, .is_restored = true, .answer = Confirmation::kValid};
  EXPECT_EQ(next_source_step(found), SourceStep::kEnd);
  found.answer = Confirmation::kSuperseded;
  EXPECT_EQ(next_source_step(found), SourceStep::kSetAside);
}

TEST(RoundOffers, NameNoOtherFolder) {
  EXPECT_TRUE(RoundOffer::of_words(RoundOffer{.volume = "v", .round = "a-1"}.words()));
  for (const char* name : {"..", "../other/a-1", "a/b", "."}) {
    EXPECT_FALSE(RoundOffer::of_words(RoundOffer{.round = name}.words()));
    EXPECT_FALSE(RoundOffer::of_words(RoundOffer{.round = "a", .parent = name}.words()));
  }
  EXPECT_FALSE(RoundOffer::of_words({"v", "a"}));
}

TEST(RoundOffers, ReplaceOnlyACopyThatTheirSourceHasSeen) {
  auto step = [](const RoundOffer& offer, const char* copy) {
    return step_for_offer(*RoundOffer::of_words(offer.words()), copy);
  };
  EXPECT_EQ(step({.round = "c", .parent = "a", .follows = "b"}, "b"), OfferStep::kAccept);
  EXPECT_EQ(step({.round = "c", .parent = "a", .follows = "a"}, "b"), OfferStep::kRefuse);
  EXPECT_EQ(step({.round = "a", .parent = "a", .follows = "a"}, "b"), OfferStep::kRefuse);
  EXPECT_EQ(step({.round = "c", .follows = ""}, "b"), OfferStep::kRefuse);
  EXPECT_EQ(step({.round = "c", .follows = "b"}, ""), OfferStep::kAccept);
}

TEST(RoundOffers, OfRelease040CostACopyOnlyIfTheyDontBuildOnIt) {
  const auto offer = RoundOffer::of_words({"v", "c", "a", "100", "", "", ""});
  EXPECT_EQ(step_for_offer(*offer, "a"), OfferStep::kAccept);
  EXPECT_EQ(step_for_offer(*offer, "b"), OfferStep::kSetCopyAside);
}

TEST(SnapshotOffers, NameNoOtherFolderAndAreNoRounds) {
  const SnapshotOffer good{.id = "i", .name = "n", .volumes = {"v"}, .volume = "v", .parent = "p"};
  EXPECT_EQ(SnapshotOffer::of_words(good.words())->words(), good.words());
  for (const auto member : {&SnapshotOffer::id, &SnapshotOffer::parent}) {
    for (const char* name : {"", "..", "a/b"}) {
      SnapshotOffer bad = good;
      bad.*member = name;
      EXPECT_FALSE(SnapshotOffer::of_words(bad.words())) << name;
    }
  }
  EXPECT_FALSE(SnapshotOffer::of_words(RoundOffer{.volume = "v", .round = "a"}.words()));
}

TEST(StandbyRecords, OfRelease040OpenWhole) {
  const auto record = read_standby_record(
      R"({"role":"source","rounds":["0b0e8f4c-1d2a-4c3b-9e5f-123456789012"],"uid":"u",
          "namespace":"shop","name":"data","peer":"c","endpoint":"e","restore":"","copyTime":7,
          "comparedAt":5,"endedAt":0,"paired":true,"cloned":false,"damaged":false,
          "volumes":[{"claim":"data","name":"v","uid":"w","poolBytes":9}]})");
  ASSERT_TRUE(record);
  EXPECT_TRUE(record->is_paired && record->has_volume("v") && record->newer_round.empty());
  EXPECT_EQ(record->copy_time, 7);
  EXPECT_FALSE(is_numbered_round(record->rounds.at(0)));
}

std::string add_round(RoundHistory* history, const std::string& random, const std::string& series) {
  std::string round = round_name(random, series, history->next_number());
  EXPECT_TRUE(history->add(round));
  return round;
}

TEST(RoundHistories, OfAnOlderImageNeverReachALostRound) {
  RoundHistory disk("");
  const std::string first = add_round(&disk, "a", "boot1"), second = add_round(&disk, "b", "boot1");
  RoundHistory image(disk.text());
  const std::string lost = add_round(&disk, "c", "boot1");
  for (const std::string& round : {first, second, lost}) EXPECT_TRUE(disk.includes(round));
  add_round(&image, "d", "boot1");  // from a snapshot of the memory
  for (int i = 0; i < 1000; ++i) {
    ASSERT_FALSE(image.includes(lost)) << i;
    add_round(&image, "e", "boot2");
  }
  EXPECT_TRUE(image.includes(first) && image.includes(second));
  EXPECT_FALSE(image.add(first));
}

TEST(RoundHistories, StaySmallAndStillIncludeTheRoundOfAVeryOldStandby) {
  RoundHistory history("");
  const std::string oldest = add_round(&history, "a", "first");
  for (size_t i = 0; i < 2 * RoundHistory::kMaxSeries; ++i)
    add_round(&history, "a", "boot" + std::to_string(i));
  EXPECT_EQ(std::ranges::count(history.text(), '\n'), RoundHistory::kMaxSeries);
  EXPECT_TRUE(history.includes(oldest));
  EXPECT_FALSE(history.includes(round_name("a", "other", history.next_number() - 1)));
}

PairCall renewal_of(const LeaseGrant& grant, int seconds) {
  return {.kind = PairCall::Kind::kRenew,
          .round = "r1",
          .nonce = grant.nonce(),
          .duration = std::chrono::seconds(seconds)};
}

bus::Instant at_second(int second) {
  return bus::Instant() + std::chrono::seconds(second);
}

TEST(GrantOfALease, EndsAfterTheSourcesFenceAndIsNeverShortened) {
  LeaseGrant grant("first", at_second(0));
  EXPECT_EQ(grant.state(at_second(100)), standbys::Lease::kNone);
  ASSERT_TRUE(grant.renew(renewal_of(grant, 14), "r1", at_second(100)));
  ASSERT_TRUE(grant.renew(renewal_of(grant, 7), "r1", at_second(101)));
  EXPECT_EQ(grant.state(at_second(115)), standbys::Lease::kHeld);
  EXPECT_EQ(grant.state(at_second(116)), standbys::Lease::kEnded);
}

TEST(GrantOfALease, RefusesAnotherRoundAndALongerLoss) {
  LeaseGrant grant("first", at_second(0));
  EXPECT_FALSE(grant.renew(renewal_of(grant, 14), "r0", at_second(100)));
  EXPECT_FALSE(grant.renew(renewal_of(grant, 16), "r1", at_second(100)));
  EXPECT_EQ(grant.state(at_second(200)), standbys::Lease::kNone);
}

TEST(GrantOfALease, RefusesARenewalThatAWaiverHasOvertaken) {
  LeaseGrant grant("first", at_second(0));
  const PairCall late = renewal_of(grant, 14);
  ASSERT_TRUE(grant.renew(late, "r1", at_second(100)));
  grant.waive("second");
  EXPECT_FALSE(grant.renew(late, "r1", at_second(110)));
  EXPECT_EQ(grant.state(at_second(200)), standbys::Lease::kNone);
  EXPECT_TRUE(grant.renew(renewal_of(grant, 14), "r1", at_second(200)));
}

TEST(GrantOfALease, MayBeHeldAfterARestartUntilItsLongestTimeOrAWaiver) {
  LeaseGrant grant("first", at_second(100));
  EXPECT_TRUE(grant.may_be_held(at_second(116)));
  EXPECT_FALSE(grant.may_be_held(at_second(117)));
  grant.waive("second");
  EXPECT_FALSE(grant.may_be_held(at_second(101)));
}

TEST(CallOfAPair, IsNoOtherSubjectAndNoOtherReplyGrantsIt) {
  for (const char* text : {"", "5f1c-uid", "17", "{}", R"({"call":"renew","words":[1]})"}) {
    EXPECT_FALSE(PairCall::of_text(text)) << text;
    EXPECT_FALSE(PairReply::of_text(text).is_granted) << text;
  }
  const PairCall call{.uid = "u", .key = "k", .words = {"a", "", "\"\r\n"}};
  EXPECT_FALSE(call.text().contains('\n'));
  EXPECT_EQ(PairCall::of_text(call.text()).value_or(PairCall()).words, call.words);
}

TEST(StandbyRecords, ShowAShutdownWhetherAClaimMaySwitch) {
  const std::string state = testing::TempDir() + "records-" + std::to_string(::getpid());
  EXPECT_FALSE(pool::has_automatic_source(state));
  ASSERT_TRUE(make_directories(state + "/standbys"));
  auto finds = [&](StandbyRole role, bool is_automatic) {
    StandbyRecord record{.role = role};
    record.is_automatic = is_automatic;
    EXPECT_TRUE(write_file(state + "/standbys/1.json", record_text(record)));
    return pool::has_automatic_source(state);
  };
  EXPECT_FALSE(finds(StandbyRole::kSource, false));
  EXPECT_FALSE(finds(StandbyRole::kReplica, true));
  EXPECT_TRUE(finds(StandbyRole::kSource, true));
  std::filesystem::remove_all(state);
}

}  // namespace
}  // namespace kubus::kubelet
