#include "agents/kubelet/kubelet_fixture.h"
#include "services/common/host/node/stop_request.h"

namespace kubus::kubelet {
namespace {

class KubeletPauseTest : public KubeletTest {
 protected:
  static constexpr const char* kOnce =
      R"({"restartPolicy":"Never","containers":[{"name":"c","image":"web:1"}]})";

  bool pauses(int64_t grace, seconds within = seconds(60)) {
    return world_.run_until([&] { return kubelet_->pause(grace) == 0; }, within);
  }
  void pass(seconds time) {
    world_.run_until([] { return false; }, time);
  }
  bool runs_again(const std::string& name) {
    return world_.run_until([&] { return container(name).at("restartCount") == 1 && ready(name); },
                            seconds(5));
  }
  bool departs(seconds within) {
    return world_.run_until([&] { return kubelet_->move_pods(60) == MoveProgress::kEnded; },
                            within);
  }
  Object node() const { return store_.find({&kind("nodes"), "", "n1"}); }
  // Does what the controllers do.
  void answer(nodes::Shutdown step) {
    json::value v = codec::to_value(kind("nodes"), node().bytes());
    json::array& all = v.at("status").at("conditions").as_array();
    if (all.back().at("type").as_string() == nodes::kMachineShuttingDown) all.pop_back();
    all.push_back(json::object{{"type", nodes::kMachineShuttingDown},
                               {"status", "True"},
                               {"reason", nodes::reason_of(step)}});
    store_.put(kind("nodes"), "", v);
  }
  void begin_move() {
    create("web", R"({"containers":[{"name":"c","image":"web:1"}]})");
    ASSERT_TRUE(gets_ready("web"));
    ASSERT_FALSE(departs(seconds(1)));
    ASSERT_EQ(nodes::announced_shutdown(node()), nodes::Shutdown::kMovingPods);
  }
};

TEST_F(KubeletPauseTest, AnInterruptedPodRunsAgainAfterARestartAndThenFinishes) {
  create("job", kOnce);
  ASSERT_TRUE(gets_ready("job"));
  ASSERT_TRUE(pauses(30));
  pass(seconds(30));
  EXPECT_EQ(runtime_.running(), 0U);
  EXPECT_TRUE(phase_is("job", "Running"));
  EXPECT_FALSE(ready("job"));
  kubelet_.reset();
  runtime_.break_sandbox();
  start();
  ASSERT_TRUE(runs_again("job"));
  runtime_.end("c", 0);
  EXPECT_TRUE(becomes("job", "Succeeded"));
}

TEST_F(KubeletPauseTest, AShutdownIsNoCrashAndTheNodeRecordsIt) {
  create("web", R"({"containers":[{"name":"c","image":"web:1"}]})");
  ASSERT_TRUE(gets_ready("web"));
  EXPECT_FALSE(nodes::absence_of(node()));
  ASSERT_TRUE(pauses(30));
  pass(seconds(2));
  EXPECT_EQ(container("web").at("state").at_pointer("/terminated/reason"), "Stopped");
  EXPECT_FALSE(nodes::absence_of(node()).value().to);
  kubelet_.reset();
  world_.run_for(seconds(300));
  start();
  world_.run_for(seconds(2));
  const nodes::Absence absence = nodes::absence_of(node()).value();
  EXPECT_TRUE(absence.is_planned);
  EXPECT_GE(absence.to.value_or(0) - absence.from, 300);
}

TEST_F(KubeletPauseTest, ARunThatWasRestartedOnRequestIsNoCrashAtTheNextRequest) {
  create("web", R"({"containers":[{"name":"c","image":"web:1"}]})");
  ASSERT_TRUE(gets_ready("web"));
  auto restart = [&] {
    json::value v = codec::to_value(kind("pods"), store_.find(pod("web")).bytes());
    v.at("metadata").as_object()["annotations"] = {
        {"restart.kubus.io/c", container("web").at("containerID")}};
    store_.put(kind("pods"), "default", v);
  };
  restart();
  ASSERT_TRUE(runs_again("web"));
  runtime_.refuse_stops(true);
  restart();
  world_.run_for(seconds(5));
  EXPECT_EQ(container("web").at("lastState").at_pointer("/terminated/reason"), "Stopped");
}

TEST_F(KubeletPauseTest, OnlyALongAbsenceWithoutAShutdownIsUnplanned) {
  auto return_after = [&](seconds time) {
    world_.run_for(seconds(30));
    kubelet_.reset();
    world_.run_for(time);
    start();
    world_.run_for(seconds(2));
    return nodes::absence_of(node());
  };
  EXPECT_FALSE(return_after(seconds(20)));
  EXPECT_FALSE(return_after(seconds(100)).value().is_planned);
  note_shutdown(dir_, host_.ports().clock.wall_seconds());
  EXPECT_TRUE(return_after(seconds(100)).value().is_planned);
  EXPECT_FALSE(return_after(seconds(100)).value().is_planned) << "a note counts once";
}

TEST_F(KubeletPauseTest, APodThatFinishedJustBeforeDoesNotRunAgain) {
  create("job", kOnce);
  ASSERT_TRUE(gets_ready("job"));
  runtime_.end("c", 0);
  world_.run_for(std::chrono::milliseconds(1));
  ASSERT_TRUE(pauses(30));
  kubelet_->resume();
  ASSERT_TRUE(becomes("job", "Succeeded"));
  EXPECT_EQ(container("job").at("restartCount"), 0);
}

TEST_F(KubeletPauseTest, HooksRunInParallelAndEndWithTheLimit) {
  runtime_.hang_exec_of("flush");
  for (const char* name : {"a", "b", "c"}) {
    create(name, R"({"terminationGracePeriodSeconds":600,"containers":[{"name":"c","image":"web:1",
        "lifecycle":{"preStop":{"exec":{"command":["flush"]}}}}]})");
    ASSERT_TRUE(gets_ready(name));
  }
  EXPECT_FALSE(pauses(20, seconds(19)));
  EXPECT_EQ(runtime_.running(), 3U);
  EXPECT_TRUE(pauses(20, seconds(5)));
}

TEST_F(KubeletPauseTest, CriticalPodsStopLastAndStillGetTime) {
  runtime_.hang_exec_of("flush");
  create("database", R"({"containers":[{"name":"database","image":"web:1",
      "lifecycle":{"preStop":{"exec":{"command":["flush"]}}}}]})");
  create("disks", R"({"priority":2000001000,"containers":[{"name":"disks","image":"web:1"}]})");
  ASSERT_TRUE(gets_ready("database") && gets_ready("disks"));
  EXPECT_FALSE(pauses(20, seconds(9)));
  world_.jump_wall_clock(std::chrono::hours(48));
  EXPECT_FALSE(pauses(20, seconds(10)));
  EXPECT_EQ(runtime_.running(), 2U);
  ASSERT_TRUE(pauses(20, seconds(5)));
  EXPECT_EQ(runtime_.done().back(), "stop disks 10");
  kubelet_->resume();
  EXPECT_TRUE(runs_again("disks"));
}

TEST_F(KubeletPauseTest, CriticalPodsDoNotWaitForOneThatCannotBeStopped) {
  create("stuck", kOnce);
  create("disks", R"({"priority":2000001000,"containers":[{"name":"disks","image":"web:1"}]})");
  ASSERT_TRUE(gets_ready("stuck") && gets_ready("disks"));
  runtime_.refuse_stops(true);
  EXPECT_FALSE(pauses(20, seconds(21)));
  runtime_.refuse_stops(false);  // the next attempt for "stuck" is 10 s away
  EXPECT_FALSE(pauses(20, seconds(3)));
  EXPECT_EQ(runtime_.done().back(), "stop disks 10");
}

TEST_F(KubeletPauseTest, NothingStartsUntilThePauseEnds) {
  create("old", kOnce);
  ASSERT_TRUE(gets_ready("old"));
  ASSERT_TRUE(pauses(30));
  create("new", kOnce);
  pass(seconds(30));
  EXPECT_EQ(runtime_.running(), 0U);
  kubelet_->resume();
  EXPECT_TRUE(runs_again("old"));
  EXPECT_TRUE(gets_ready("new"));
}

TEST_F(KubeletPauseTest, AMovedPodServesAMomentLongerAndIsGoneBeforeTheEnd) {
  begin_move();
  answer(nodes::Shutdown::kMovingPods);
  EXPECT_FALSE(departs(seconds(30)));
  mark_deleted("web", 30);
  answer(nodes::Shutdown::kStoppingPods);
  EXPECT_FALSE(departs(seconds(1)));
  EXPECT_EQ(runtime_.running(), 1U);
  ASSERT_TRUE(departs(seconds(2)));
  ASSERT_TRUE(pauses(30, seconds(3)));
  EXPECT_FALSE(store_.find(pod("web")));
}

TEST_F(KubeletPauseTest, AMoveEndsAtItsLimit) {
  begin_move();
  answer(nodes::Shutdown::kMovingPods);
  EXPECT_FALSE(departs(seconds(60)));
  EXPECT_TRUE(departs(seconds(3)));
  EXPECT_EQ(nodes::announced_shutdown(node()), nodes::Shutdown::kStoppingPods);
}

TEST_F(KubeletPauseTest, AMoveDoesNotWaitForControllersThatDeclineOrDoNotAnswer) {
  begin_move();
  EXPECT_TRUE(departs(seconds(8)));
  kubelet_->resume();
  EXPECT_FALSE(departs(seconds(1)));
  answer(nodes::Shutdown::kDeclined);
  EXPECT_TRUE(departs(seconds(1)));
}

TEST_F(KubeletPauseTest, AMoveDoesNotWaitWithoutAStore) {
  begin_move();
  answer(nodes::Shutdown::kMovingPods);
  EXPECT_FALSE(departs(seconds(5)));
  store_.away(true);
  EXPECT_TRUE(departs(seconds(9)));
  kubelet_->resume();
  EXPECT_TRUE(departs(seconds(4)));
}

TEST_F(KubeletPauseTest, NoAnnouncementOutlastsItsShutdown) {
  begin_move();
  kubelet_->resume();
  pass(seconds(1));
  EXPECT_EQ(nodes::announced_shutdown(node()), nodes::Shutdown::kNone);
  EXPECT_FALSE(departs(seconds(1)));
  kubelet_.reset();
  start();
  pass(seconds(1));
  EXPECT_EQ(nodes::announced_shutdown(node()), nodes::Shutdown::kNone);
  EXPECT_EQ(container("web").at("restartCount"), 0);
}

TEST_F(KubeletPauseTest, ARequestEndsWithItsSender) {
  {
    StopRequest request(dir_);
    ASSERT_TRUE(request.send_move(9));
    EXPECT_EQ(read_move_request(dir_), 9);
    EXPECT_EQ(read_stop_request(dir_), std::nullopt);
    answer_move_request(dir_, MoveProgress::kEnded);
    EXPECT_EQ(request.progress(), MoveProgress::kEnded);
    ASSERT_TRUE(request.send(7));
    EXPECT_EQ(request.answer(), std::nullopt);
    EXPECT_EQ(read_stop_request(dir_), 7);
    answer_stop_request(dir_, 0);
    EXPECT_EQ(request.answer(), 0);
  }
  EXPECT_EQ(read_stop_request(dir_), std::nullopt);
  StopRequest next(dir_);
  ASSERT_TRUE(next.send(7));
  EXPECT_EQ(next.answer(), std::nullopt);
}

}  // namespace
}  // namespace kubus::kubelet
