// Tests tickets for byte streams: who gets one, for what, and the message to the node.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/object.hpp>

#include "schemas/lib/base/strings.h"
#include "services/common/kinds/kept/query.h"
#include "services/store/testing/users_of_api.h"

namespace kubus::store::testing {
namespace {

using ::testing::HasSubstr;

constexpr const char* kTwo = R"({"metadata":{"name":"two"},"spec":{"nodeName":"n1","containers":
  [{"name":"a","image":"i"},{"name":"b","image":"i"}],"initContainers":[{"name":"first","image":"i"}]}})";

class Connect : public ::testing::Test {
 protected:
  Connect() {
    w_.create_node("n1");
    w_.patch("nodes", "", "n1",
             R"({"metadata":{"annotations":{"kubus.io/stream-endpoint":"tcp://192.0.2.1:1",
                 "kubus.io/stream-key":"server"}}})");
    w_.create_pod("web", "n1");
    for (const char* node : {"n1", "n2"}) {
      subscriptions_.push_back(w_.host("kubelet").ports().bus.subscribe(
          w_.subjects.node_commands(NodeName(node)),
          [this](bus::Message m) { commands_.push_back(std::move(m)); }));
    }
  }

  static wire::RequestT ask(const std::string& operation, const std::string& pod = "web") {
    wire::RequestT r = StoreWorld::request(wire::Verb::Connect, "pods", "default", pod);
    r.operations[0]->subresource = operation;
    r.operations[0]->connect = std::make_unique<wire::ConnectT>();
    r.operations[0]->connect->out = true;
    r.operations[0]->connect->port = 80;
    if (operation == "exec") r.operations[0]->connect->command = {"ls"};
    return r;
  }

  Got connect(wire::RequestT r, const std::string& actor = "admin") {
    Got got = w_.call(std::move(r), actor);
    w_.world.settle();
    return got;
  }

  static wire::RequestT proxy(const char* resource, const std::string& name,
                              const char* method = "GET") {
    wire::RequestT r = ask("proxy", name);
    r.operations[0]->resource = resource;
    r.operations[0]->connect->command = {method};
    return r;
  }

  // Returns "POD ADDRESS PORT" of the kubelet's command, or the error.
  std::string target_of(const char* resource, const std::string& name) {
    Got got = connect(proxy(resource, name));
    if (!got) return got.message();
    const auto* c = flatbuffers::GetRoot<wire::StreamCommand>(commands_.back().payload.data());
    return c->name()->str() + " " + c->connect()->command()->Get(0)->str() + " " +
           std::to_string(c->connect()->port());
  }

  ApiWorld w_;
  std::vector<std::unique_ptr<bus::Subscription>> subscriptions_;
  std::vector<bus::Message> commands_;
};

TEST_F(Connect, ReturnsATicketAndNotifiesTheNode) {
  Revision before = w_.store().state().committed().revision();
  wire::RequestT r = ask("log");
  r.operations[0]->connect->tail_lines = 5;
  Got got = connect(std::move(r));
  ASSERT_TRUE(got) << got.message();
  ASSERT_TRUE(got.outcome.ticket);
  EXPECT_EQ(got.outcome.ticket->endpoint, "tcp://192.0.2.1:1");
  EXPECT_EQ(got.outcome.ticket->server_key, "server");
  EXPECT_EQ(got.outcome.ticket->client_secret.size(), 40u);
  ASSERT_EQ(commands_.size(), 1u);
  EXPECT_THAT(commands_[0].subject, HasSubstr("node.n1.command.log"));
  const auto* command = flatbuffers::GetRoot<wire::StreamCommand>(commands_[0].payload.data());
  EXPECT_EQ(command->ticket()->str(), got.outcome.ticket->id);
  EXPECT_EQ(command->client_key()->str(), got.outcome.ticket->client_key);
  EXPECT_EQ(command->container()->str(), "c");
  EXPECT_EQ(command->connect()->tail_lines(), 5);
  // Only the caller gets the secret, and nothing is written.
  std::string bytes(as_text(commands_[0].payload.view()));
  EXPECT_EQ(bytes.find(got.outcome.ticket->client_secret), std::string::npos);
  EXPECT_EQ(w_.store().state().committed().revision(), before);
}

TEST_F(Connect, TheProxyOfANodeLeadsToItsKubeletOnly) {
  auto to = [&](const char* name) {
    wire::RequestT r = proxy("nodes", name);
    r.operations[0]->namespace_ = "";
    return connect(std::move(r));
  };
  ASSERT_TRUE(to("https:n1:"));
  ASSERT_EQ(commands_.size(), 1u);
  EXPECT_THAT(commands_[0].subject, HasSubstr("node.n1.command.kubelet"));
  EXPECT_THAT(to("n1:22").message(), HasSubstr("reaches only the kubelet"));
  EXPECT_EQ(to("n9").code(), Code::kNotFound);
}

TEST_F(Connect, TwoTicketsDiffer) {
  Got one = connect(ask("exec")), two = connect(ask("exec"));
  ASSERT_TRUE(one && two) << one.message();
  EXPECT_NE(one.outcome.ticket->id, two.outcome.ticket->id);
  EXPECT_NE(one.outcome.ticket->client_secret, two.outcome.ticket->client_secret);
}

TEST_F(Connect, ADryRunOnlyChecksPermissions) {
  wire::RequestT r = ask("portforward");
  r.dry_run = true;
  r.operations[0]->connect->port = 0;
  Got got = connect(std::move(r));
  EXPECT_TRUE(got) << got.message();
  EXPECT_FALSE(got.outcome.ticket);
  EXPECT_TRUE(commands_.empty());
}

TEST_F(Connect, ReportsInvalidRequests) {
  auto refused = [&](wire::RequestT r, Code code, const char* text) {
    Got got = connect(std::move(r));
    EXPECT_EQ(got.code(), code);
    EXPECT_THAT(got.message(), HasSubstr(text));
  };
  w_.create_pod("unbound");
  w_.create_pod("elsewhere", "n2");
  w_.create("pods", "default", kTwo);
  refused(ask("log", "nope"), Code::kNotFound, "not found");
  refused(ask("log", "unbound"), Code::kBadRequest, "does not have a host assigned");
  refused(ask("log", "elsewhere"), Code::kUnavailable, "n2");
  refused(ask("log", "two"), Code::kBadRequest, "choose one of: [a b] or one of the init");
  wire::RequestT other = ask("exec");
  other.operations[0]->connect->container = "nope";
  refused(std::move(other), Code::kBadRequest, "container nope is not valid for pod web");
  wire::RequestT nothing = ask("exec");
  nothing.operations[0]->connect->command.clear();
  refused(std::move(nothing), Code::kBadRequest, "at least 1 command");
  wire::RequestT silent = ask("attach");
  silent.operations[0]->connect->out = false;
  refused(std::move(silent), Code::kBadRequest, "stdin, stdout");
  wire::RequestT port = ask("portforward");
  port.operations[0]->connect->port = 70000;
  refused(std::move(port), Code::kBadRequest, "between 1 and 65535");
  wire::RequestT tail = ask("log");
  tail.operations[0]->connect->tail_lines = -1;
  refused(std::move(tail), Code::kInvalid, "tailLines");
  wire::RequestT bare = ask("log");
  bare.operations[0]->connect.reset();
  refused(std::move(bare), Code::kBadRequest, "what to connect to");
  EXPECT_TRUE(commands_.empty());
}

TEST_F(Connect, ReportsANodeWithoutAnAddress) {
  w_.create_node("n2");
  w_.create_pod("elsewhere", "n2");
  Got got = connect(ask("log", "elsewhere"));
  EXPECT_EQ(got.code(), Code::kUnavailable);
  EXPECT_THAT(got.message(), HasSubstr("has not reported its address for streams"));
}

TEST_F(Connect, RequiresTheNameOfOneOfSeveralContainers) {
  w_.create("pods", "default", kTwo);
  for (const char* name : {"b", "first"}) {
    wire::RequestT r = ask("log", "two");
    r.operations[0]->connect->container = name;
    EXPECT_TRUE(connect(std::move(r)));
  }
  EXPECT_EQ(commands_.size(), 2u);
}

TEST_F(Connect, OnlyUsersAndGatewaysCanConnect) {
  for (const char* actor : {"kubelet:n1", "scheduler", "controllers", "gateway"}) {
    for (const char* operation : {"log", "exec"}) {
      Got got = connect(ask(operation), actor);
      EXPECT_EQ(got.code(), Code::kForbidden) << actor << " " << operation;
    }
  }
  wire::RequestT r = ask("exec");
  r.on_behalf_of = std::make_unique<wire::IdentityT>();
  r.on_behalf_of->user = "somebody";
  EXPECT_EQ(connect(std::move(r), "gateway").code(), Code::kForbidden);
  wire::RequestT master = ask("exec");
  master.on_behalf_of = std::make_unique<wire::IdentityT>();
  master.on_behalf_of->user = "ann";
  master.on_behalf_of->groups = {"system:masters"};
  EXPECT_TRUE(connect(std::move(master), "gateway"));
  ASSERT_EQ(commands_.size(), 1u);
  const auto* command = flatbuffers::GetRoot<wire::StreamCommand>(commands_[0].payload.data());
  EXPECT_EQ(command->user()->str(), "ann");
}

TEST_F(Connect, AProxyLeadsToAPortOfAPod) {
  ASSERT_TRUE(w_.create("pods", "default", R"({"metadata":{"name":"p"},"spec":{"nodeName":"n1",
    "containers":[{"name":"c","image":"i","ports":[{"containerPort":53,"protocol":"UDP"},
    {"containerPort":8080},{"name":"tls","containerPort":8443}]}]}})"));
  ASSERT_TRUE(w_.patch("pods", "default", "p", R"({"status":{"podIP":"10.244.0.7"}})", "status"));
  EXPECT_EQ(target_of("pods", "p"), "p 10.244.0.7 8080");
  EXPECT_EQ(target_of("pods", "p:81"), "p 10.244.0.7 81");
  EXPECT_EQ(target_of("pods", "https:p:tls"), "p 10.244.0.7 8443");
  EXPECT_EQ(target_of("pods", "https:web:"), "web  443");
  EXPECT_THAT(target_of("pods", "p:other"), HasSubstr("has no TCP port \"other\""));
  EXPECT_THAT(target_of("pods", "p:99999999999"), HasSubstr("between 1 and 65535"));
  EXPECT_THAT(target_of("pods", "ftp:p:21"), HasSubstr("must be NAME"));
  EXPECT_THAT(target_of("pods", "none:80"), HasSubstr("\"none\" not found"));
}

TEST_F(Connect, AProxyLeadsToReadyPodsOfAServiceOnly) {
  ASSERT_TRUE(w_.create("services", "default", R"({"metadata":{"name":"s"},"spec":{"ports":[
    {"name":"a","port":80},{"name":"b","port":81}]}})"));
  ASSERT_TRUE(w_.create("endpoints", "default", R"({"metadata":{"name":"s"},"subsets":[
    {"ports":[{"name":"a","port":8080}],"addresses":[
      {"ip":"10.244.0.7","targetRef":{"kind":"Pod","namespace":"default","name":"web"}}]},
    {"ports":[{"name":"b","port":8081}],"addresses":[{"ip":"192.0.2.9"},
      {"ip":"10.244.0.8","targetRef":{"kind":"Pod","namespace":"kube-system","name":"web"}}],
     "notReadyAddresses":[
      {"ip":"10.244.0.7","targetRef":{"kind":"Pod","namespace":"default","name":"web"}}]}]})"));
  EXPECT_EQ(target_of("services", "s:a"), "web 10.244.0.7 8080");
  EXPECT_EQ(target_of("services", "http:s:80"), "web 10.244.0.7 8080");
  EXPECT_THAT(target_of("services", "s:b"), HasSubstr("no endpoints available"));
  EXPECT_THAT(target_of("services", "s:82"), HasSubstr("has no TCP port"));
  EXPECT_THAT(target_of("services", "s"), HasSubstr("choose a TCP port"));
}

TEST_F(Connect, AProxiedRequestNeedsThePermissionForItsMethod) {
  w_.grant("jane", "default", "read", R"({"verbs":["get"],"apiGroups":[""],
           "resources":["pods/proxy"],"resourceNames":["web:80"]})");
  EXPECT_TRUE(w_.as("jane", proxy("pods", "web:80")));
  EXPECT_TRUE(w_.as("jane", proxy("pods", "web:80", "HEAD")));
  EXPECT_EQ(w_.as("jane", proxy("pods", "web:81")).code(), Code::kForbidden);
  for (const char* method : {"POST", "PUT", "PATCH", "DELETE", "TRACE"})
    EXPECT_EQ(w_.as("jane", proxy("pods", "web:80", method)).code(), Code::kForbidden) << method;
  EXPECT_EQ(connect(proxy("pods", "web:80", "TRACE")).code(), Code::kMethodNotAllowed);
  EXPECT_EQ(connect(proxy("pods", "web:80"), "kubelet:n1").code(), Code::kForbidden);
}

TEST_F(Connect, KeptLogsAndUsageNeedANewKubeletAndThePermissionsOfPresentOnes) {
  auto past = [&](const char* operation, const char* name) {
    wire::RequestT r = ask(operation, name);
    r.operations[0]->connect->command =
        kept::Query{w_.host("kubelet").ports().clock.wall_ns(), "", true}.words();
    return r;
  };
  EXPECT_THAT(connect(past(kept::kLog, "web")).message(), HasSubstr("earlier release"));
  EXPECT_THAT(connect(past(kept::kUsage, "n1")).message(), HasSubstr("earlier release"));
  EXPECT_TRUE(commands_.empty());
  w_.patch("nodes", "", "n1", R"({"metadata":{"annotations":{"kubus.io/keep-log-hours":"24"}}})");
  w_.grant("jane", "default", "logs",
           R"({"verbs":["get"],"apiGroups":[""],"resources":["pods/log"]})");
  w_.grant("tom", "default", "top",
           R"({"verbs":["list"],"apiGroups":["metrics.k8s.io"],"resources":["pods"]})");
  EXPECT_EQ(connect(ask(kept::kLog)).code(), Code::kBadRequest);
  EXPECT_EQ(connect(past(kept::kLog, "other")).code(), Code::kNotFound);
  EXPECT_EQ(connect(past(kept::kUsage, "n1"), "scheduler").code(), Code::kForbidden);
  EXPECT_EQ(w_.as("jane", past(kept::kUsage, "n1")).code(), Code::kForbidden);
  EXPECT_EQ(w_.as("tom", past(kept::kLog, "web")).code(), Code::kForbidden);
  EXPECT_TRUE(w_.as("jane", past(kept::kLog, "web")));
  ASSERT_TRUE(w_.as("tom", past(kept::kUsage, "n1")));
  w_.world.settle();
  const auto* c = flatbuffers::GetRoot<wire::StreamCommand>(commands_.back().payload.data());
  auto query = kept::Query::from(strings_of(c->connect()->command()));
  ASSERT_TRUE(query);
  EXPECT_FALSE(query->of_node) << "the client's value must not count";
  EXPECT_GT(query->after, 0u);
}

TEST_F(Connect, OnlyAdministratorsOnTheBusGetTheStreamOfBackups) {
  auto backup = [] {
    wire::RequestT r = ask("backup", "n1");
    r.operations[0]->resource = "nodes";
    r.operations[0]->namespace_ = "";
    return r;
  };
  w_.grant("jane", "", "all", R"({"verbs":["*"],"apiGroups":["*"],"resources":["*"]})");
  EXPECT_EQ(w_.as("jane", backup()).code(), Code::kForbidden);
  for (const char* actor : {"kubelet:n1", "kubelet:n2", "gateway", "controllers", "user:jane"})
    EXPECT_EQ(connect(backup(), actor).code(), Code::kForbidden) << actor;
  EXPECT_TRUE(commands_.empty());
  EXPECT_TRUE(connect(backup()));
  EXPECT_EQ(commands_.size(), 1u);
}

TEST_F(Connect, StreamsNeedTheVerbConnect) {
  wire::RequestT get = StoreWorld::request(wire::Verb::Get, "pods", "default", "web");
  get.operations[0]->subresource = "log";
  EXPECT_EQ(connect(std::move(get)).code(), Code::kMethodNotAllowed);
  wire::RequestT status = ask("status");
  EXPECT_EQ(connect(std::move(status)).code(), Code::kMethodNotAllowed);
}

}  // namespace
}  // namespace kubus::store::testing
