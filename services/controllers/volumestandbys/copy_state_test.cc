#include "services/controllers/volumestandbys/copy_state.h"

#include <gtest/gtest.h>

#include <random>

#include "schemas/lib/codec/codec.h"

namespace kubus::controllers::volumestandbys {
namespace {

standbys::Standby standby_in(const standbys::State& state) {
  auto bytes = codec::from_value(standbys::kind(), {{"metadata", {{"name", "data"}}}}, nullptr);
  standbys::Standby out(Object::trusted(standbys::kind(), Payload(*std::move(bytes))));
  out.state = state;
  return out;
}

TEST(StandbyState, NeverShowsACopyYoungerThanItIs) {
  std::seed_seq seed{1};
  std::mt19937 random(seed);
  standbys::Standby standby = standby_in({});
  int64_t copied = 0;
  for (int64_t now = 1000; now < 20'000; ++now) {
    if (random() % 15 == 0) copied = std::max(copied, now - static_cast<int64_t>(random() % 20));
    Evidence evidence;
    if (random() % 50 != 0) evidence.target = standbys::Report{.copy_time = copied};
    standby.state = judge_copy(standby, evidence, now);
    const bool is_current = standby.state.phase == standbys::Phase::kCurrent;
    ASSERT_LE(is_current ? now - standbys::kCurrentSeconds : standby.state.copy_time, copied);
  }
}

TEST(StandbyState, RoundsChangeNothingButADeadSourceShowsTheExactTime) {
  const auto standby = standby_in({.phase = standbys::Phase::kCurrent, .phase_time = 100});
  Evidence evidence{.target = standbys::Report{.copy_time = 990}};
  EXPECT_EQ(judge_copy(standby, evidence, 1000), standby.state);
  evidence.is_source_ready = false;
  EXPECT_EQ(judge_copy(standby, evidence, 1000).copy_time, 990);
}

TEST(StandbyState, IsAheadWhileAWorkingSourceHasOlderFiles) {
  using standbys::Phase;
  Evidence evidence{.source = standbys::Report{.is_outdated = true}, .target = standbys::Report{}};
  EXPECT_EQ(judge_copy(standby_in({}), evidence, 1000).phase, Phase::kCopying);
  evidence.target->copy_time = 995;
  const auto ahead = standby_in(judge_copy(standby_in({.phase = Phase::kCurrent}), evidence, 1000));
  EXPECT_EQ(ahead.state.phase, Phase::kAhead);
  EXPECT_EQ(ahead.state.copy_time, 995);
  EXPECT_EQ(judge_copy(ahead, {}, 1001), ahead.state);  // a new leader has heard nothing yet
  evidence.is_source_ready = false;
  EXPECT_EQ(judge_copy(ahead, evidence, 1001).phase, Phase::kBehind);
}

}  // namespace
}  // namespace kubus::controllers::volumestandbys
