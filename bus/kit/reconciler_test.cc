#include "bus/kit/reconciler.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>

#include "bus/kit/requests.h"
#include "bus/kit/testing/cluster.h"
#include "bus/kit/testing/heap.h"
#include "schemas/bus/event_generated.h"

namespace kubus::kit {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::key;
using testing::kind;
using testing::parse;

// A controller for tests: creates a ConfigMap for each Pod, with the Pod's name and label "n".
struct ReconcilerTest : ::testing::Test {
  void start(ReconcilerOptions options = {.name = "test"}) {
    reconciler =
        std::make_unique<Reconciler>(ports, client, options, std::vector<Informer*>{&pods, &maps},
                                     [this](Pass& pass) { reconcile(pass); });
    pods.on_change([this](const Informer::Change& c) {
      const Object& o = c.now ? c.now : c.before;
      reconciler->add(std::string(o.name()), c.event ? c.event->revision() : Revision());
    });
    pods.start();
    maps.start();
  }

  void reconcile(Pass& pass) {
    passes.push_back(pass.key());
    if (on_pass) return on_pass(pass);
    Object pod = pods.find("d", pass.key()), map = maps.find("d", pass.key());
    if (!pod) {
      if (map) pass.remove(map.key());
      return;
    }
    std::string n(pod.label("n").value_or(""));
    if (!map) {
      pass.create(
          kind("configmaps"), "d",
          parse(R"({"metadata":{"name":")" + pass.key() + R"(","labels":{"n":")" + n + "\"}}}"));
    } else if (map.label("n") != n) {
      pass.merge_patch(map.key(), R"({"metadata":{"labels":{"n":")" + n + "\"}}}");
    }
  }

  void pod(const std::string& name, const std::string& n) {
    c.put("pods", "d", R"({"metadata":{"name":")" + name + R"(","labels":{"n":")" + n + "\"}}}");
  }
  std::string label(const std::string& name) {
    Object o = c.store.find(key("configmaps", "d", name));
    return o ? std::string(o.label("n").value_or("")) : "none";
  }

  testing::Cluster c;
  bus::Ports ports = c.host("controller").ports();
  Client client{ports, c.client_options("controllers")};
  Informer pods{ports, client, {.kind = &kind("pods")}};
  Informer maps{ports, client, {.kind = &kind("configmaps")}};
  std::unique_ptr<Reconciler> reconciler;
  std::vector<std::string> passes;
  std::function<void(Pass&)> on_pass;
};

TEST_F(ReconcilerTest, Converges) {
  pod("a", "1");
  start();
  c.world.settle();
  EXPECT_EQ(label("a"), "1");
  pod("a", "2");
  pod("b", "7");
  c.world.settle();
  EXPECT_EQ(label("a"), "2");
  EXPECT_EQ(label("b"), "7");
  c.erase("pods", "d", "a");
  c.world.settle();
  EXPECT_EQ(label("a"), "none");
  EXPECT_EQ(reconciler->stats().dirty + reconciler->stats().in_flight, 0u);
  EXPECT_EQ(reconciler->stats().failures, 0u);
}

TEST_F(ReconcilerTest, WritesCarryTheirCause) {
  start();
  c.world.settle();
  for (int i = 1; i <= 6; ++i) pod("a", std::to_string(i));
  c.world.settle();
  ASSERT_FALSE(c.store.writes().empty());
  const wire::CauseT& cause = *c.store.writes().back().cause;
  EXPECT_EQ(cause.trigger, wire::Trigger::Event);
  EXPECT_LE(cause.revisions.size(), 4u);
  EXPECT_EQ(cause.revisions.back(), 6u);
}

TEST_F(ReconcilerTest, StartAndTimerAreCausesToo) {
  pod("a", "1");
  int n = 0;
  std::vector<uint8_t> triggers;
  on_pass = [&](Pass& pass) {
    triggers.push_back(pass.cause().trigger);
    if (++n < 3) pass.again_after(seconds(5));
  };
  start();
  c.world.run_for(seconds(30));
  auto value = [](wire::Trigger t) { return static_cast<uint8_t>(t); };
  EXPECT_EQ(triggers,
            (std::vector<uint8_t>{value(wire::Trigger::Start), value(wire::Trigger::Timer),
                                  value(wire::Trigger::Timer)}));
}

TEST_F(ReconcilerTest, NewWorkDoesNotWaitForTheFirstList) {
  for (int i = 0; i < 1000; ++i) pod("p" + std::to_string(i), "1");
  std::unique_ptr<bus::Timer> timer;
  on_pass = [&](Pass&) {
    if (!timer) timer = ports.clock.after({}, [this] { reconciler->add("new", Revision(1)); });
  };
  start();
  c.world.run_for(seconds(5));
  EXPECT_EQ(passes.size(), 1001u);
  EXPECT_LT(std::ranges::find(passes, "new") - passes.begin(), 200);
}

TEST_F(ReconcilerTest, GathersOnlyWhileManyKeysWrite) {
  start();
  c.world.settle();
  for (int i = 0; i < 100; ++i) {
    pod("a", std::to_string(i));
    c.world.run_for(milliseconds(10));
  }
  EXPECT_EQ(reconciler->gather_time(), bus::Duration(0));
  for (int i = 0; i < 100; ++i) pod("p" + std::to_string(i), "1");
  c.world.run_for(milliseconds(500));
  EXPECT_EQ(reconciler->gather_time(), seconds(1));
  c.world.run_for(seconds(2));
  EXPECT_EQ(reconciler->gather_time(), bus::Duration(0));
}

// Copies a Pod's label "n" to its phase.
struct StatusTest : ReconcilerTest {
  StatusTest() {
    on_pass = [this](Pass& pass) {
      Object pod = pods.find("d", "a");
      if (!pod || pod.field("status.phase") == pod.label("n")) return;
      std::string n(pod.label("n").value_or(""));
      pass.tell_status(pod.key(), R"({"status":{"phase":")" + n + "\"}}", urgent);
    };
  }
  std::string phase() {
    return c.store.find(key("pods", "d", "a")).field("status.phase").value_or("");
  }
  bool urgent = false;
};

// Sends deferrable status changes together, with all their causes, and urgent ones at once.
TEST_F(StatusTest, BatchesDeferrableChanges) {
  start();
  c.world.settle();
  for (int i = 1; i <= 3; ++i) {
    pod("a", std::to_string(i));
    c.world.run_for(milliseconds(30));
  }
  EXPECT_EQ(phase(), "") << "the first news is 90 ms old, and may be 100";
  c.world.run_for(milliseconds(30));
  EXPECT_EQ(phase(), "3");
  ASSERT_EQ(c.store.writes().size(), 1u);
  EXPECT_EQ(c.store.writes()[0].cause->trigger, wire::Trigger::Event);
  EXPECT_EQ(c.store.writes()[0].cause->revisions, (std::vector<uint64_t>{1, 2, 3}));
  urgent = true;
  pod("a", "5");
  c.world.settle();
  EXPECT_EQ(phase(), "5");
}

TEST_F(StatusTest, DefersChangesLongerWhileTheStoreIsSlow) {
  c.world.faults().latency_least = c.world.faults().latency_most = milliseconds(50);
  start();
  c.world.run_for(seconds(1));
  pod("a", "1");
  c.world.run_for(seconds(1));
  EXPECT_EQ(phase(), "") << "an answer takes 100 ms";
  c.world.run_for(seconds(2));
  EXPECT_EQ(phase(), "1");
}

TEST_F(ReconcilerTest, WaitsForItsOwnWrite) {
  start();
  c.world.settle();
  pod("a", "1");
  c.world.run_until([&] { return !c.store.writes().empty(); });
  // The ConfigMap exists, but its event is late: a pass now would create it again.
  c.world.faults().latency_least = c.world.faults().latency_most = milliseconds(1);
  c.store.lose_events(2);
  c.put("configmaps", "d", R"({"metadata":{"name":"other"}})");
  pod("a", "2");
  c.world.run_for(seconds(5));
  EXPECT_EQ(label("a"), "2");
  EXPECT_EQ(reconciler->stats().failures, 0u);
  EXPECT_EQ(c.store.writes().size(), 2u);
}

TEST_F(ReconcilerTest, DoesNotRepeatAWriteWhoseEventIsLost) {
  pod("a", "1");
  start();
  c.store.lose_events(1);
  bool sent = c.world.run_until([&] { return !c.store.writes().empty(); });
  EXPECT_TRUE(sent);
  c.world.run_for(milliseconds(100));
  reconciler->add("a");
  c.world.run_for(milliseconds(100));
  EXPECT_EQ(passes.size(), 1u);
  EXPECT_EQ(reconciler->stats().waits_for_own_write, 1u);
  c.world.run_for(seconds(2));  // the head reveals it
  EXPECT_EQ(passes.size(), 2u);
  EXPECT_EQ(c.store.writes().size(), 1u);
}

TEST_F(ReconcilerTest, AfterAConflictWaitsForTheNewerVersion) {
  start();
  pod("a", "1");
  c.world.settle();
  Revision stale = pods.find("d", "a").revision();
  c.store.lose_events(1);
  pod("a", "2");
  on_pass = [&](Pass& pass) {
    Object known = pods.find("d", "a");
    if (!known.label("seen"))
      pass.merge_patch(known.key(), R"({"metadata":{"labels":{"seen":"yes"}}})", "", "",
                       known.revision());
  };
  passes.clear();
  reconciler->add("a");
  c.world.run_for(milliseconds(500));  // the next head reveals the gap
  EXPECT_EQ(pods.find("d", "a").revision(), stale);
  EXPECT_EQ(passes.size(), 1u);
  c.world.run_for(seconds(5));
  EXPECT_TRUE(c.store.find(key("pods", "d", "a")).label("seen").has_value());
  EXPECT_EQ(reconciler->stats().failures, 1u);
}

TEST_F(ReconcilerTest, RunsAKeyAgainIfAddedMeanwhile) {
  c.store.answer_after(milliseconds(200));
  start();
  c.world.run_for(seconds(1));
  pod("a", "1");
  c.world.run_until([&] { return reconciler->stats().in_flight == 1; });
  for (int i = 0; i < 10; ++i) reconciler->add("a");
  c.world.run_for(milliseconds(50));
  EXPECT_EQ(passes.size(), 1u);
  c.world.run_for(seconds(2));
  EXPECT_EQ(passes.size(), 2u);
}

TEST_F(ReconcilerTest, LimitsConcurrentPasses) {
  c.store.answer_after(milliseconds(300));
  for (int i = 0; i < 20; ++i) pod("p" + std::to_string(i), "1");
  size_t most = 0;
  start({.name = "test", .at_once = 4});
  while (c.world.now_ns() < 8'000'000'000) {
    c.world.run_for(milliseconds(10));
    most = std::max(most, reconciler->stats().in_flight);
  }
  EXPECT_EQ(most, 4u);
  EXPECT_EQ(c.store.writes().size(), 20u);
}

TEST_F(ReconcilerTest, PassesThatWaitForLongDoNotHoldBackOtherKeys) {
  start({.name = "test", .at_once = 2});
  c.world.run_for(seconds(2));
  on_pass = [&](Pass& pass) { pass.merge_patch(key("configmaps", "d", "missing"), "{}"); };
  c.store.answer_after(seconds(8));
  for (int i = 0; i < 6; ++i) pod("p" + std::to_string(i), "1");
  c.world.run_for(seconds(3));
  EXPECT_EQ(reconciler->stats().in_flight, 6u);
}

TEST_F(ReconcilerTest, FailuresBackOffWithoutDelayingOthers) {
  on_pass = [&](Pass& pass) {
    if (pass.key() == "bad") {
      pass.merge_patch(key("configmaps", "d", "missing"), "{}");
    }
  };
  start();
  pod("bad", "1");
  pod("good", "1");
  c.world.run_for(seconds(60));
  auto bad = std::count(passes.begin(), passes.end(), "bad");
  EXPECT_GT(bad, 5);
  EXPECT_LT(bad, 20);
  EXPECT_EQ(std::count(passes.begin(), passes.end(), "good"), 1);
}

TEST_F(ReconcilerTest, ContinuesAfterAnUnavailableStore) {
  pod("a", "1");
  start();
  c.world.settle();
  c.restart_store(seconds(45));
  pod("a", "2");
  c.world.run_for(seconds(60));
  EXPECT_EQ(label("a"), "2");
}

TEST_F(ReconcilerTest, AnOutageLeavesNoBackoff) {
  pod("a", "1");
  start();
  c.world.settle();
  std::string wanted;
  on_pass = [&](Pass& pass) {
    Object map = maps.find("d", "a");
    boost::json::value patch{{"metadata", {{"labels", {{"n", wanted}}}}}};
    pass.merge_patch(map.key(), boost::json::serialize(patch), "", map.uid(), map.revision());
  };
  // The connection returns during a request, which then conflicts, or between two requests.
  for (int outage = 300; outage < 312; ++outage) {
    wanted = std::to_string(outage);
    c.host("controller").set_connected(false);
    reconciler->add("a");
    c.put("configmaps", "d", R"({"metadata":{"name":"a","labels":{"n":"other"}}})");
    c.world.run_for(seconds(outage));
    c.host("controller").set_connected(true);
    c.world.run_for(seconds(2));
    ASSERT_EQ(label("a"), wanted);
  }
}

TEST_F(ReconcilerTest, DoesNothingWithoutAFenceOrWhenDisabled) {
  pod("a", "1");
  start();
  reconciler->set_fence(std::nullopt);
  c.world.run_for(seconds(5));
  EXPECT_TRUE(passes.empty());
  c.store.put(kind("leases", "coordination.k8s.io"), "kube-system",
              parse(R"({"metadata":{"name":"l"},"spec":{"leaseTransitions":3}})"));
  reconciler->set_fence(Fence{"l", 2});
  c.world.run_for(milliseconds(300));
  EXPECT_TRUE(c.store.writes().empty()) << "an old epoch is refused";
  EXPECT_GT(reconciler->stats().failures, 0u);
  reconciler->set_fence(Fence{"l", 3});
  c.world.run_for(seconds(60));
  EXPECT_EQ(label("a"), "1");
  reconciler->enable(false);
  pod("a", "2");
  c.world.run_for(seconds(5));
  EXPECT_EQ(label("a"), "1");
}

TEST_F(ReconcilerTest, APassKeepsItsFenceAfterTheLeaseIsLost) {
  c.store.put(kind("leases", "coordination.k8s.io"), "kube-system",
              parse(R"({"metadata":{"name":"l"},"spec":{"leaseTransitions":3}})"));
  on_pass = [&](Pass& pass) {
    pass.send(merge_patch_request(key("pods", "d", "a"), "{}", {}), [&](const Result<Answer>&) {
      reconciler->set_fence(std::nullopt);
      c.store.put(kind("leases", "coordination.k8s.io"), "kube-system",
                  parse(R"({"metadata":{"name":"l"},"spec":{"leaseTransitions":4}})"));
      pass.remove(key("pods", "d", "a"));
    });
  };
  pod("a", "1");
  start();
  reconciler->set_fence(Fence{"l", 3});
  c.world.run_for(seconds(1));
  EXPECT_EQ(reconciler->stats().failures, 1u);
  EXPECT_TRUE(c.store.find(key("pods", "d", "a")));
}

TEST_F(ReconcilerTest, MayBeDestroyedAtAnyMoment) {
  pod("a", "1");
  pod("b", "1");
  on_pass = [&](Pass& pass) {
    pass.create(kind("configmaps"), "d", parse(R"({"metadata":{"name":"x"}})"));
    reconciler.reset();
  };
  start();
  c.world.run_for(seconds(5));
  EXPECT_EQ(passes.size(), 1u);
  EXPECT_EQ(c.store.writes().size(), 1u);
}

TEST_F(ReconcilerTest, DropsKeysWhoseLastPassHasWritten) {
  start();
  for (int i = 0; i < 500; ++i) {
    std::string name = "p" + std::to_string(i);
    pod(name, "1");
    c.world.run_for(milliseconds(100));
    c.erase("pods", "d", name);
    c.world.run_for(milliseconds(100));
  }
  EXPECT_EQ(c.store.writes().size(), 1000u);
  EXPECT_LT(testing::bytes_freed_by(std::move(reconciler)), 20'000);
}

TEST_F(ReconcilerTest, DelaysFollowACorrectedClockButNoJumpAhead) {
  constexpr std::chrono::hours kWrong(48);
  auto jump_briefly = [&](bus::Duration by) {
    c.world.jump_wall_clock(by);
    c.world.run_for(seconds(90));
    c.world.jump_wall_clock(-by);
    c.world.run_for(seconds(61));
  };
  on_pass = [&](Pass& pass) { pass.again_after(kWrong); };
  pod("a", "1");
  start();
  jump_briefly(-kWrong);
  EXPECT_EQ(passes.size(), 2u);
  jump_briefly(kWrong);
  EXPECT_EQ(passes.size(), 2u);
}

}  // namespace
}  // namespace kubus::kit
