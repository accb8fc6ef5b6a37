#include "agents/machine/members/route_watch.h"

#include <gtest/gtest.h>

#include "bus/member_subjects.h"
#include "bus/sim/world.h"
#include "schemas/bus/members_generated.h"

namespace kubus::machine {
namespace {

class RouteWatchTest : public testing::Test {
 protected:
  RouteWatchTest() {
    counter_ =
        leader_.ports().bus.subscribe(bus::Pattern::given(subjects_.prefix() + ">"),
                                      [this](const bus::Message& m) { ++published_[m.subject]; });
  }

  RouteWatchEdges edges() {
    return {[] {
              return std::vector<PlaneMachine>{{"b", "192.0.2.2"}};
            },
            [this](const PlaneMachine&, std::function<void(bool)> answer) {
              answers_.push_back(std::move(answer));
              return std::shared_ptr<void>();
            },
            [this] { ++restarts_; }};
  }
  bool probes_reach(size_t count) {
    return world_.run_until([&] { return answers_.size() >= count; });
  }
  void hear_leader() {
    flatbuffers::FlatBufferBuilder b;
    auto name = b.CreateString("b");
    wire::MemberStatusBuilder status(b);
    status.add_name(name);
    status.add_role(wire::MemberRole::Leader);
    b.Finish(status.Finish());
    leader_.ports().bus.publish(bus::member_status(subjects_, "b"),
                                {b.GetBufferPointer(), b.GetSize()});
    world_.run_for(std::chrono::milliseconds(200));
  }

  const ClusterName cluster_{"c"};
  const bus::Subjects subjects_{cluster_};
  bus::sim::World world_{1};
  bus::sim::Host &host_ = world_.add_host("a"), &leader_ = world_.add_host("b");
  std::vector<std::function<void(bool)>> answers_;
  int restarts_ = 0;
  std::map<std::string, int> published_;
  std::unique_ptr<bus::Subscription> counter_;
  RouteWatch watch_{host_.ports(), cluster_, edges()};
};

TEST_F(RouteWatchTest, RestartsTheBusWhenAnUnreachableMachineAnswers) {
  ASSERT_TRUE(probes_reach(10));
  answers_.back()(true);
  EXPECT_EQ(restarts_, 1);
}

TEST_F(RouteWatchTest, ItsOwnStallIsNoCut) {
  ASSERT_TRUE(probes_reach(1));
  host_.pause();
  world_.run_for(std::chrono::seconds(5));
  host_.resume();
  ASSERT_TRUE(probes_reach(2));
  answers_.front()(true);
  EXPECT_EQ(restarts_, 0);
}

TEST_F(RouteWatchTest, RequestsAreRepeatedAfterAReconnectButNotAfterSilence) {
  ASSERT_TRUE(probes_reach(1));
  hear_leader();
  EXPECT_EQ(published_[bus::member_returned(subjects_).str()], 1);
  EXPECT_EQ(published_[bus::new_leader(subjects_).str()], 0);

  host_.set_connected(false);
  host_.set_connected(true);
  for (int i = 0; i < 20; ++i) hear_leader();
  // At once, and when the server for nodes has linked again.
  EXPECT_EQ(published_[bus::new_leader(subjects_).str()], 2);
}

}  // namespace
}  // namespace kubus::machine
