#include "agents/machine/supervisor/environment.h"

#include <gtest/gtest.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include <cstdlib>
#include <fstream>

#include "agents/machine/supervisor/systemd.h"

namespace kubus::machine {
namespace {

TEST(Environment, DropsTheVariablesOfALogin) {
  Variables kept{{"HOME", "/root"},     {"https_proxy", "p"},
                 {"NO_PROXY", "n"},     {"RCLONE_CONFIG", "r"},
                 {"HCLOUD_TOKEN", "t"}, {"KUBUS_KEEP_ENV", "OTHER,HCLOUD_*"}};
  Variables all = kept;
  for (const char* name : {"XDG_RUNTIME_DIR", "TMPDIR", "DBUS_SESSION_BUS_ADDRESS", "LC_ALL"})
    all[name] = "x";
  EXPECT_EQ(without_login(all), kept);
}

TEST(Environment, CompletesThePath) {
  EXPECT_EQ(complete_path("/opt/bin::.:/usr/bin"),
            "/opt/bin:/usr/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/sbin:/bin");
}

bool resets_a_login() {
  constexpr rlim_t kFew = 64;
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = kFew;
  ::setrlimit(RLIMIT_NOFILE, &files);
  ::umask(027);
  ::signal(SIGHUP, SIG_IGN);
  reset_process({{"A", "b"}});
  ::getrlimit(RLIMIT_NOFILE, &files);
  return files.rlim_cur > kFew && ::umask(0) == 022 && ::signal(SIGHUP, SIG_DFL) == SIG_DFL &&
         own_variables() == Variables{{"A", "b"}, {"PATH", complete_path("")}};
}

TEST(Environment, ResetsUmaskLimitsAndSignals) {
  EXPECT_EXIT(std::_Exit(resets_a_login() ? 0 : 1), testing::ExitedWithCode(0), "");
}

int own_oom_score() {
  int score = 0;
  std::ifstream("/proc/self/oom_score_adj") >> score;
  return score;
}

// Runs with and without the capability to lower a score.
bool lowers_an_inherited_score() {
  set_oom_score(1000);
  set_oom_score(oom_score_of("containerd"));
  return own_oom_score() < -997 || own_oom_score() == 0;
}

TEST(Environment, LowersTheOomScoreAsFarAsPermitted) {
  if (own_oom_score() > 0) GTEST_SKIP() << "the inherited score may be the lowest permitted";
  EXPECT_EXIT(std::_Exit(lowers_an_inherited_score() ? 0 : 1), testing::ExitedWithCode(0), "");
}

TEST(ServiceUnit, KeepsPathsAsText) {
  std::string unit = service_unit("/my bin/kubus", Layout{"/a \"%h$X\nUser=b"});
  EXPECT_NE(unit.find(R"(ExecStart="/my bin/kubus" up --wait 0 --state "/a \x22%%h$$X\x0aUser=b")"),
            std::string::npos);
  EXPECT_EQ(unit.find("\nUser="), std::string::npos);
}

}  // namespace
}  // namespace kubus::machine
