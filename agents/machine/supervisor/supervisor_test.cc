#include "agents/machine/supervisor/supervisor.h"

#include <gtest/gtest.h>
#include <sched.h>
#include <signal.h>
#include <spawn.h>
#include <sys/inotify.h>
#include <sys/wait.h>
#include <unistd.h>

#include <boost/json.hpp>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <functional>

#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

struct SupervisorTest : testing::Test {
  std::string dir;
  pid_t supervisor = 0;

  void SetUp() override {
    char name[] = "/tmp/kubus-supervisor-XXXXXX";
    dir = mkdtemp(name);
  }
  void TearDown() override {
    if (supervisor) stop();
    std::filesystem::remove_all(dir);
  }

  void run(std::vector<ChildSpec> children,
           std::function<std::vector<ChildSpec>()> reload = nullptr, LogLimits limits = {}) {
    supervisor = fork();
    if (supervisor == 0) {
      if (!take_lock(dir + "/lock")) _exit(2);
      Supervisor s({.log_directory = dir,
                    .log_limits = limits,
                    .status_file = dir + "/status.json",
                    .reload = reload});
      _exit(s.run(children).ok() ? 0 : 1);
    }
  }
  int stop() {
    ::kill(supervisor, SIGTERM);
    int status = 0;
    ::waitpid(supervisor, &status, 0);
    supervisor = 0;
    return WEXITSTATUS(status);
  }
  boost::json::value status() {
    boost::system::error_code incomplete;
    return boost::json::parse(read_or_empty(dir + "/status.json"), incomplete);
  }
  // Waits until `true_of` holds of the status of component 0, looking whenever a file changes; the
  // test's own time limit bounds it.
  boost::json::object wait_for(const std::function<bool(const boost::json::object&)>& true_of) {
    return wait_for_all(
               [&](const boost::json::array& all) { return true_of(all.at(0).as_object()); })
        .at(0)
        .as_object();
  }
  boost::json::array wait_for_all(const std::function<bool(const boost::json::array&)>& true_of) {
    int changes = inotify_init1(IN_CLOEXEC);
    inotify_add_watch(changes, dir.c_str(), IN_MOVED_TO | IN_MODIFY);
    for (;;) {
      boost::json::value s = status();
      if (s.is_object()) {
        const auto& all = s.at("components").as_array();
        if (true_of(all)) {
          close(changes);
          return all;
        }
      }
      char events[4096];
      EXPECT_GT(read(changes, events, sizeof events), 0);
    }
  }
};

bool runs(const boost::json::object& c) {
  return c.at("pid").as_int64() != 0;
}

TEST_F(SupervisorTest, ReportsAnEndAlthoughNoFileCanBeCreated) {
  run({{.name = "child", .argv = {"sleep", "600"}}});
  auto first = static_cast<pid_t>(wait_for(runs).at("pid").as_int64());
  std::filesystem::create_directory(dir + "/status.json.new");
  ::kill(first, SIGKILL);
  auto child = wait_for([](const boost::json::object& c) { return c.at("restarts") == 1; });
  EXPECT_NE(child.at("pid"), first);
}

TEST_F(SupervisorTest, RestartsAChildThatShowsNoLife) {
  std::string alive = "while kill -RTMIN $KUBUS_WATCHED_BY; do sleep 0.1; done";
  run({{.name = "hung", .argv = {"sleep", "600"}, .hang_seconds = 4, .down_file = dir + "/hung"},
       {.name = "alive",
        .argv = {"sh", "-c", alive},
        .hang_seconds = 3,
        .down_file = dir + "/alive"}});
  auto all =
      wait_for_all([](const boost::json::array& now) { return now.at(0).at("restarts") == 1; });
  EXPECT_EQ(all.at(0).at("lastEnd"), "signal 9");
  EXPECT_EQ(all.at(1).at("restarts"), 0);
  EXPECT_TRUE(exists(dir + "/hung"));
  EXPECT_FALSE(exists(dir + "/alive"));
}

TEST_F(SupervisorTest, ABatchedChildHasThatPolicy) {
  run({{.name = "a", .argv = {"sh", "-c", "echo begun; exec sleep 1000"}, .batched = true}});
  auto child = wait_for([&](auto& c) {
    auto log = read_file(dir + "/a.log");
    return runs(c) && log && log->find("begun") != std::string::npos;
  });
  EXPECT_EQ(::sched_getscheduler(static_cast<pid_t>(child.at("pid").as_int64())), SCHED_BATCH);
}

TEST_F(SupervisorTest, AChildThatIsKilledIsStartedAgain) {
  run({{.name = "a", .argv = {"sleep", "1000"}}});
  pid_t first = static_cast<pid_t>(wait_for(runs).at("pid").as_int64());
  ::kill(first, SIGKILL);
  auto again = wait_for([&](auto& c) { return runs(c) && c.at("pid").as_int64() != first; });
  EXPECT_EQ(again.at("restarts").as_int64(), 1);
  EXPECT_EQ(again.at("lastEnd").as_string(), "signal 9");
  EXPECT_EQ(stop(), 0);
}

TEST_F(SupervisorTest, StoppingLeavesNoChild) {
  run({{.name = "a", .argv = {"sleep", "1000"}}});
  pid_t child = static_cast<pid_t>(wait_for(runs).at("pid").as_int64());
  EXPECT_EQ(stop(), 0);
  EXPECT_EQ(::kill(child, 0), -1);
}

TEST_F(SupervisorTest, AChildThatIgnoresSigtermIsKilledAfterItsTime) {
  run({{.name = "a",
        .argv = {"sh", "-c", "trap '' TERM; echo ready; while :; do sleep 1000; done"},
        .stop_seconds = 1}});
  wait_for(
      [&](auto&) { return read_file(dir + "/a.log").ok() && !read_file(dir + "/a.log")->empty(); });
  EXPECT_EQ(stop(), 0);
}

TEST_F(SupervisorTest, SaysThatItIsStopping) {
  // The child ends once a file exists, so the supervisor waits for it.
  std::string wait = "trap 'until [ -e " + dir +
                     "/end ]; do :; done; exit' TERM; echo ready; "
                     "while :; do :; done";
  run({{.name = "a", .argv = {"sh", "-c", wait}, .stop_seconds = 60}});
  wait_for(
      [&](auto&) { return read_file(dir + "/a.log").ok() && !read_file(dir + "/a.log")->empty(); });
  EXPECT_FALSE(is_stopping(dir + "/status.json"));
  ::kill(supervisor, SIGTERM);
  wait_for([&](auto&) { return is_stopping(dir + "/status.json"); });
  ASSERT_TRUE(write_file(dir + "/end", ""));
  EXPECT_EQ(stop(), 0);
}

TEST_F(SupervisorTest, AProgramThatIsNotThereIsReportedAndTriedAgain) {
  run({{.name = "a", .argv = {"/nonexistent/program"}}});
  auto c = wait_for([](auto& c) { return c.at("restarts").as_int64() >= 2; });
  EXPECT_EQ(c.at("lastEnd").as_string(), "exit code 127");
  EXPECT_NE(read_file(dir + "/a.log")->find("cannot run /nonexistent/program"), std::string::npos);
}

TEST_F(SupervisorTest, LogsAreRotatedWithoutLosingALine) {
  run({{.name = "a", .argv = {"sh", "-c", "seq 100000; exec sleep 1000"}}}, nullptr,
      {.max_bytes = 100'000, .files = 20});
  wait_for([&](auto&) {
    auto newest = read_file(dir + "/a.log");
    return newest && newest->ends_with("\n100000\n");
  });
  std::string all, expected;
  for (int i = 20; i > 0; --i) {
    if (auto older = read_file(dir + "/a.log." + std::to_string(i))) all += *older;
  }
  all += *read_file(dir + "/a.log");
  for (int i = 1; i <= 100'000; ++i) expected += std::to_string(i) + "\n";
  EXPECT_TRUE(all == expected);
  EXPECT_TRUE(read_file(dir + "/a.log.2").ok());
}

TEST_F(SupervisorTest, AReloadStartsStopsAndTells) {
  ChildSpec told{.name = "told",
                 .argv = {"sh", "-c",
                          "trap 'echo again' HUP; echo ready; while :; do sleep 1000 & wait; done"},
                 .reload_signal = SIGHUP};
  ChildSpec old{.name = "old", .argv = {"sleep", "1000"}},
      fresh{.name = "fresh", .argv = {"sleep", "1000"}};
  run({told, old}, [=] { return std::vector<ChildSpec>{told, fresh}; });
  wait_for_all([&](auto& all) {
    return runs(all.at(1).as_object()) && read_file(dir + "/told.log").ok() &&
           !read_file(dir + "/told.log")->empty();
  });
  pid_t before = static_cast<pid_t>(status().at("components").at(0).at("pid").as_int64());
  pid_t gone = static_cast<pid_t>(status().at("components").at(1).at("pid").as_int64());
  ::kill(supervisor, SIGHUP);
  auto after = wait_for_all([&](auto& all) {
    return all.size() == 2 && all.at(1).at("name") == "fresh" &&
           *read_file(dir + "/told.log") == "ready\nagain\n";
  });
  EXPECT_EQ(after.at(0).at("pid").as_int64(), before);
  EXPECT_EQ(after.at(0).at("restarts").as_int64(), 0);
  EXPECT_EQ(::kill(gone, 0), -1);
  EXPECT_EQ(stop(), 0);
}

TEST_F(SupervisorTest, AReloadWaitsForALinkAfterEitherEndHasStarted) {
  using Clock = std::chrono::steady_clock;
  std::vector<ChildSpec> children{
      {.name = "hub", .argv = {"sleep", "1000"}},
      {.name = "leaf",
       .argv = {"sh", "-c", "trap 'echo again' HUP; echo ready; while :; do sleep 1 & wait; done"},
       .reload_signal = SIGHUP,
       .links_to = "hub"}};
  auto printed = [&](const std::string& text) {
    wait_for([&](auto&) { return read_or_empty(dir + "/leaf.log") == text; });
    return Clock::now();
  };
  auto linking = std::chrono::milliseconds(kLinkingMs - 1);  // the supervisor rounds its clock
  Clock::time_point began = Clock::now();
  run(children, [=] { return children; });
  printed("ready\n");
  ::kill(supervisor, SIGHUP);
  EXPECT_GE(printed("ready\nagain\n") - began, linking);

  // The second start of the hub comes while the signal is held.
  for (int restarts : {1, 2}) {
    began = Clock::now();
    ::kill(static_cast<pid_t>(wait_for(runs).at("pid").as_int64()), SIGKILL);
    wait_for([&](auto& hub) { return hub.at("restarts") == restarts; });
    ::kill(supervisor, SIGHUP);
  }
  EXPECT_GE(printed("ready\nagain\nagain\n") - began, linking);
}

TEST_F(SupervisorTest, AReplacedProgramIsNoticed) {
  std::string program = dir + "/program", duration = "1000";
  std::filesystem::copy_file("/bin/sleep", program);
  char* argv[] = {program.data(), duration.data(), nullptr};
  pid_t pid = 0;
  ASSERT_EQ(::posix_spawn(&pid, program.c_str(), nullptr, nullptr, argv, environ), 0);
  EXPECT_FALSE(runs_replaced_program(pid));
  std::filesystem::copy_file("/bin/sleep", dir + "/new");
  std::filesystem::rename(dir + "/new", program);
  EXPECT_TRUE(runs_replaced_program(pid));
  ::kill(pid, SIGKILL);
  ::waitpid(pid, nullptr, 0);
}

TEST_F(SupervisorTest, TheLockNamesItsOwner) {
  EXPECT_EQ(lock_owner(dir + "/lock"), 0);
  run({{.name = "a", .argv = {"sleep", "1000"}}});
  wait_for(runs);
  EXPECT_EQ(lock_owner(dir + "/lock"), supervisor);
  Status second = take_lock(dir + "/lock");
  ASSERT_FALSE(second.ok());
  EXPECT_EQ(second.error().code, Code::kConflict);
}

}  // namespace
}  // namespace kubus::machine
