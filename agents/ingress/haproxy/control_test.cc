// The configuration in a real haproxy, on loopback addresses.
#include "agents/ingress/haproxy/control.h"

#include <gtest/gtest.h>
#include <sys/wait.h>

#include <thread>

#include "agents/ingress/config/health.h"
#include "agents/ingress/haproxy/socket.h"
#include "agents/ingress/testing/haproxy.h"

namespace kubus::ingress {
namespace {

using testing::Server;
using ControlTest = testing::HaproxyTest;

TEST_F(ControlTest, RoutesAsKubernetesDescribesIt) {
  Server root("root"), foo("foo"), exact("exact"), wild("wild"), any("any");
  route("a.b", PathMatch::kPrefix, "/", "root");
  route("a.b", PathMatch::kPrefix, "/foo", "foo");
  route("a.b", PathMatch::kExact, "/foo", "exact");
  route("a.b", PathMatch::kPrefix, "/safe", "foo", true);
  route("a.b", PathMatch::kPrefix, "/\xc3\xa9 x", "foo");
  route("*.b", PathMatch::kPrefix, "/w", "wild");
  route("one.b", PathMatch::kPrefix, "/", "root");
  route("*.one.b", PathMatch::kPrefix, "/", "wild");
  route(".all.b", PathMatch::kPrefix, "/", "any");
  route("exact.b", PathMatch::kExact, "/", "exact");
  route("", PathMatch::kPrefix, "/any", "any");
  route("", PathMatch::kPrefix, "/empty", "empty");
  for (auto& [name, server] : std::map<std::string, Server*>{
           {"root", &root}, {"foo", &foo}, {"exact", &exact}, {"wild", &wild}, {"any", &any}})
    model.backends[name] = {{"127.0.0.1", server->port}};
  apply();
  const std::string missing = "HTTP/1.1 404 Not Found";
  for (auto [host, path, answer] : std::vector<std::array<std::string, 3>>{
           {"a.b", "/", "root"},
           {"A.b:8080", "/foobar?x=/foo", "root"},
           {"a.b", "/foo", "exact"},
           {"a.b", "/foo?x", "exact"},
           {"a.b", "/foo/", "foo"},
           {"a.b", "/foo/bar", "foo"},
           {"a.b", "/%C3%A9%20x/y", "foo"},
           {"a.b", "/safe", "HTTP/1.1 308 Permanent Redirect"},
           {"c.b", "/w/", "wild"},
           {"c.b", "/any", missing},
           {"d.c.b", "/w", missing},
           {"ONE.b:80", "/x?y", "root"},
           {"x.one.b", "/x", "wild"},
           {"x.y.all.b", "/x", "any"},
           {"exact.b", "/", "exact"},
           {"exact.b", "/any", missing},
           {"b", "/any", "any"},
           {"other", "/any/x", "any"},
           {"other", "/", missing},
           {"other", "/empty", "HTTP/1.1 503 Service Unavailable"}})
    EXPECT_EQ(get(host, path), answer) << host << path;
}

TEST_F(ControlTest, ServersChangeWhileItServes) {
  Server first("first"), second("second");
  route("a.b", PathMatch::kPrefix, "/", "s/w/80");
  auto& endpoints = model.backends["s/w/80"];
  EXPECT_EQ(apply(), -1);
  EXPECT_EQ(get("a.b", "/"), "HTTP/1.1 503 Service Unavailable");
  endpoints = {{"127.0.0.1", first.port}};
  EXPECT_EQ(apply(), 2);
  EXPECT_EQ(get("a.b", "/"), "first");
  endpoints = {{"127.0.0.1", second.port}};
  EXPECT_EQ(apply(), 3);
  EXPECT_EQ(get("a.b", "/"), "second");
  int pid = control.pid();
  route("c.d", PathMatch::kPrefix, "/", "s/w/80");
  EXPECT_EQ(apply(), -1);
  EXPECT_EQ(control.pid(), pid) << "a reload, not a restart";
  EXPECT_EQ(get("c.d", "/"), "second");
}

TEST_F(ControlTest, StartsAgainWithTheLastEndpoints) {
  Server server("server");
  route("a.b", PathMatch::kPrefix, "/", "s/w/80");
  apply();
  model.backends["s/w/80"] = {{"127.0.0.1", server.port}};
  apply();
  int pid = control.pid();
  ASSERT_GT(pid, 0);
  ASSERT_EQ(::kill(pid, SIGKILL), 0);
  while (control.pid() != 0 || get("a.b", "/") != "no connection") {
  }
  auto resumed = Control(directory, 0).resume();
  ASSERT_TRUE(resumed);
  EXPECT_EQ(resumed->id, running.id);
  EXPECT_EQ(get("a.b", "/"), "server");
}

// haproxy forks and executes itself again while it starts. A second one would share the ports, and
// go on serving after stop().
TEST_F(ControlTest, AnAgentThatEndsAtAnyMomentOfAStartLeavesOneHaproxy) {
  constexpr int kMoments = 40;
  const Plan plan = make_plan({}, model, settings);
  const auto began = std::chrono::steady_clock::now();
  ASSERT_TRUE(control.apply(plan));
  const auto whole_start = std::chrono::steady_clock::now() - began;
  for (int moment = 0; moment < kMoments; ++moment) {
    ASSERT_TRUE(control.stop());
    ASSERT_EQ(get("a.b", "/"), "no connection") << moment;
    const pid_t agent = ::fork();
    ASSERT_GE(agent, 0);
    if (agent == 0) ::_exit(control.apply(plan) ? 0 : 1);
    std::this_thread::sleep_for(whole_start * moment / kMoments);
    ::kill(agent, SIGKILL);
    ::waitpid(agent, nullptr, 0);
    (void)control.resume();
    const Status applied = control.apply(plan);
    ASSERT_TRUE(applied) << moment << ": " << applied.error().message;
  }
}

TEST_F(ControlTest, StopEndsAWorkerThatOutlivesItsMaster) {
  apply();
  const auto info = ask(directory, kAdminSocket, "show info");
  ASSERT_TRUE(info);
  const std::string label = "\nPid: ";
  const int worker = std::stoi(info->substr(info->find(label) + label.size()));
  ASSERT_EQ(::kill(worker, SIGSTOP), 0);
  EXPECT_TRUE(control.stop());
  if (is_alive(worker)) {
    ::kill(worker, SIGKILL);
    FAIL() << "the worker still runs";
  }
  EXPECT_EQ(get("a.b", "/"), "no connection");
}

TEST_F(ControlTest, ARefusedConfigurationChangesNothing) {
  Server server("server");
  route("a.b", PathMatch::kPrefix, "/", "s/w/80");
  model.backends["s/w/80"] = {{"127.0.0.1", server.port}};
  apply();
  Model wrong = model;
  wrong.certificates = {{{}, "not a certificate"}};
  Status s = control.apply(make_plan(running, wrong, settings));
  ASSERT_FALSE(s);
  EXPECT_NE(s.error().message.find(".pem"), std::string::npos) << s.error().message;
  auto now = control.resume();
  EXPECT_TRUE(now && *now == running);
  EXPECT_EQ(get("a.b", "/"), "server");
}

TEST_F(ControlTest, StartsAgainWithTheEndpointsFromBeforeAShutdown) {
  Server server("server");
  route("a.b", PathMatch::kPrefix, "/", "s/w/80");
  model.backends["s/w/80"] = {{"127.0.0.1", server.port}};
  apply();
  ASSERT_TRUE(set_variable(directory, kLeavingVariable, ::getpid()));
  model.backends["s/w/80"].clear();
  apply();
  ASSERT_TRUE(control.stop());
  EXPECT_EQ(get("a.b", "/"), "no connection");
  ASSERT_TRUE(Control(directory, 0).resume());
  EXPECT_EQ(get("a.b", "/"), "server");
}

TEST_F(ControlTest, ATrialFindsWhatOnlyAStartShows) {
  route("a.b", PathMatch::kPrefix, "/", "s/w/80");
  settings.shared_address = "127.0.0.2";
  apply();
  Files files = make_plan({}, model, settings).files;
  EXPECT_TRUE(control.try_out(files)) << "beside the haproxy that has the ports";
  files.texts[kMainFile] += "global\n  stats socket unix@missing/socket\n";
  EXPECT_NE(control.try_out(files).error().message.find("cannot bind"), std::string::npos);
  files.texts[kMainFile] += "nonsense\n";
  EXPECT_NE(control.try_out(files).error().message.find("nonsense"), std::string::npos);
}

TEST_F(ControlTest, AReloadReplacesCommandsThatHaproxyRefuses) {
  Server server("server");
  route("a.b", PathMatch::kPrefix, "/", "s/w/80");
  apply();
  model.backends["s/w/80"] = {{"127.0.0.1", server.port}};
  Plan plan = make_plan(running, model, settings);
  plan.commands = {"set server none/1 state ready"};
  ASSERT_TRUE(control.apply(plan));
  EXPECT_EQ(get("a.b", "/"), "server");
}

TEST_F(ControlTest, StartsAgainWithoutWhatItCannotServe) {
  Server server("server"), other_program("other");
  route("a.b", PathMatch::kPrefix, "/", "s/w/80");
  model.backends["s/w/80"] = {{"127.0.0.1", server.port}};
  model.listeners[other_program.port] = false;
  Plan plan = make_plan({}, model, settings);
  ASSERT_FALSE(control.apply(plan));
  Plan worse = plan;
  worse.files.texts[kMainFile] += "frontend more\n  bind unix@missing/socket\n";
  ASSERT_FALSE(control.apply(worse));
  auto resumed = Control(directory, 0).resume();
  ASSERT_TRUE(resumed);
  EXPECT_EQ(get("a.b", "/"), "server");
  EXPECT_TRUE(make_plan(*resumed, model, settings).reload) << "the port is still missing";
}

}  // namespace
}  // namespace kubus::ingress
