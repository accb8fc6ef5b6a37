#include <gtest/gtest.h>

#include "services/store/state/revision_limits.h"
#include "services/store/state/state_fixture.h"

namespace kubus::store::testing {
namespace {

class ApplierTest : public StateTest {
 protected:
  // Renews a Lease each ten seconds, and returns how often the tables were written meanwhile.
  uint64_t table_writes_in(int renewals) {
    uint64_t before = state_->stats().applies;
    for (int i = 0; i < renewals; ++i) {
      ChangeType type = renewals_++ == 0 ? ChangeType::kAdded : ChangeType::kModified;
      commit({{type, &leases_, "default", "lease", std::to_string(renewals_)}});
      for (int second = 0; second < 10; ++second) apply();
    }
    return state_->stats().applies - before;
  }

  schema::KindInfo leases_ = make_kind(lease_kind(), "leases");
  int renewals_ = 0;
};

TEST_F(ApplierTest, LeasesAloneReachTheTablesEveryFiveMinutes) {
  EXPECT_EQ(table_writes_in(29), 0u);
  EXPECT_EQ(table_writes_in(2), 1u);
}

TEST_F(ApplierTest, AnotherChangeDoesNotWaitForThem) {
  ASSERT_EQ(table_writes_in(3), 0u);
  commit({add("map", "1")});
  apply();
  EXPECT_EQ(state_->stats().applied_changes, 4u);
}

TEST_F(ApplierTest, LeasesThatWaitSurviveACrash) {
  ASSERT_EQ(table_writes_in(5), 0u);
  reopen();
  EXPECT_EQ(text(state_->committed().find(leases_, "default", "lease")), "5");
}

TEST_F(ApplierTest, AFullHistoryIsCompactedAsRarely) {
  constexpr size_t kKept = 32'000;
  options_.keep_revisions = kKept;
  options_.keep_time = std::chrono::seconds(1);
  reopen();
  std::vector<Edit> edits(kKept, modify("map", "2"));
  edits.front() = add("map", "1");
  commit(edits);
  apply();
  EXPECT_LE(table_writes_in(100), 6u) << "each five minutes one write, and its compaction";
  EXPECT_GT(state_->stats().compacted, 50u);
}

TEST_F(ApplierTest, LeasesDoNotStretchAShortHistory) {
  options_.keep_revisions = 5;
  options_.keep_time = std::chrono::seconds(1);
  reopen();
  commit({add("map", "1")});
  apply();
  table_writes_in(20);
  EXPECT_GE(state_->stats().compacted, 14u);
}

}  // namespace
}  // namespace kubus::store::testing
