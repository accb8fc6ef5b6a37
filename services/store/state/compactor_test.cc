// Tests that the history stays within its limit of bytes and within the disk.
#include <random>

#include <set>
#include "services/store/state/state_fixture.h"

namespace kubus::store::testing {
namespace {

// Bodies have nothing in common, so each takes its full size.
struct LargeChanges : StateTest {
  std::string body() {
    std::string out(10'000, '\0');
    for (char& c : out) c = static_cast<char>(random());
    return out;
  }
  void change(int times) {
    for (int i = 0; i < times; ++i) {
      commit({now("a") == "-" ? add("a", body()) : modify("a", body())});
      apply();
    }
    rest();
  }
  void rest() {
    for (int i = 0; i < 35; ++i) apply();
  }
  uint64_t bytes() const { return state_->stats().past_bytes; }

  static constexpr uint64_t kKeptFree = 256 << 20;
  std::mt19937 random{7};
};

TEST_F(LargeChanges, the_limit_holds_with_few_revisions_and_takes_no_more_than_needed) {
  options_.keep_bytes = 300'000;
  options_.keep_least_bytes = 50'000;
  reopen();
  change(100);
  EXPECT_LE(bytes(), 300'000u);
  EXPECT_GT(bytes(), 270'000u);
  EXPECT_FALSE(state_->is_short_of_disk());
  EXPECT_TRUE(state_->verify().ok());
}

TEST_F(LargeChanges, deleted_objects_leave_the_disk_although_their_last_records_are_small) {
  options_.keep_bytes = 100'000;
  options_.keep_least_bytes = 50'000;
  reopen();
  for (int i = 0; i < 40; ++i) commit({add(std::to_string(i), body())});
  rest();
  EXPECT_GT(bytes(), 400'000u);
  EXPECT_EQ(state_->committed().compacted(), Revision(36)) << "four events fit";
  for (int i = 0; i < 40; ++i) commit({remove(std::to_string(i), now(std::to_string(i)))});
  rest();
  EXPECT_LE(bytes(), 100'000u);
}

TEST_F(LargeChanges, the_history_gives_way_to_the_disk_of_any_member) {
  options_.keep_least_bytes = 50'000;
  tables_->disk_bytes = kKeptFree + 500'000;
  reopen();
  change(100);
  EXPECT_LE(bytes(), 500'000u);
  EXPECT_GT(bytes(), 400'000u);
  EXPECT_EQ(state_->room(), Room::kOk);
  state_->set_members_room([] { return kKeptFree + 200'000; });
  EXPECT_TRUE(state_->is_short_of_disk());
  change(1);
  EXPECT_LE(bytes(), 200'000u);
  EXPECT_GT(bytes(), 170'000u);
}

TEST_F(LargeChanges, a_store_that_is_already_full_recovers_without_a_write) {
  options_.keep_least_bytes = 50'000;
  change(100);
  tables_->disk_bytes = (128 << 20) + 500'000;
  reopen();
  EXPECT_EQ(state_->room(), Room::kDeletesOnly);
  rest();
  EXPECT_EQ(state_->room(), Room::kOk);
  EXPECT_LT(state_->committed().compacted(), state_->committed().revision());
}

TEST_F(LargeChanges, compaction_goes_first_when_the_batches_do_not_fit) {
  options_.keep_least_bytes = 50'000;
  reopen();
  change(100);
  tables_->disk_bytes = 0;
  tables_->set_failure("no space left");
  commit({modify("a", "last")});
  apply();
  tables_->set_failure("");
  world_->clock.advance(std::chrono::seconds(1));
  while (state_->committed().compacted() == Revision() && world_->workers.step("apply")) {
  }
  EXPECT_GT(state_->committed().compacted(), Revision(90));
  EXPECT_EQ(state_->stats().overlay_changes, 1u);
  rest();
  EXPECT_EQ(state_->stats().overlay_changes, 0u);
}

TEST_F(LargeChanges, a_new_leader_announces_no_lane_whose_events_are_all_compacted) {
  options_.keep_bytes = 100'000;
  options_.keep_least_bytes = 50'000;
  reopen();
  commit({{ChangeType::kAdded, &maps_, "past", "m", "1"}});
  change(40);
  state_->take_moved_lanes();
  state_->lead();
  std::set<std::string> namespaces;
  for (const auto& [lane, head] : state_->take_moved_lanes()) namespaces.insert(lane.ns);
  EXPECT_EQ(namespaces, (std::set<std::string>{"", "default"}));
}

}  // namespace
}  // namespace kubus::store::testing
