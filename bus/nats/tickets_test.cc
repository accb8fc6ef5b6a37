// Tests keys and tickets on a real nats-server.
#include "bus/nats/tickets.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "bus/nats/login.h"
#include "bus/nats/test_server.h"
#include "schemas/lib/base/json_fields.h"

namespace kubus::bus {
namespace {

using Connection = std::shared_ptr<natsConnection>;

const ClusterName kCluster("test");
const Subjects kSubjects(kCluster);

AgentKeys keys(const std::string& node) {
  return parse_keys(node, keys_of(node, "password of " + node));
}

NatsOptions kubelet(const std::string& node, uint64_t revision, const char* secret = "secret") {
  auto all =
      boost::json::parse(issue_tickets(kCluster, secret, {node, false, keys(node), revision}));
  std::string user = "kubelet:" + node;
  return {.user = user, .password = "password of " + node, .ticket = string_in(all, user)};
}

// Returns null if the server refuses the login.
Connection log_in(const TestServer& server, const NatsOptions& options,
                  Login::Way way = Login::Way::kTicket) {
  int port = server.port() - (way == Login::Way::kTicket ? ticket_port(1) - 1 : 0);
  Login login(options, way);
  natsOptions* made = nullptr;
  natsOptions_Create(&made);
  std::shared_ptr<natsOptions> owned(made, natsOptions_Destroy);
  natsOptions_SetAllowReconnect(made, false);
  natsOptions_SetTimeout(made, 30'000);
  EXPECT_EQ(login.configure(made, options, "nats://127.0.0.1:" + std::to_string(port)), NATS_OK);
  // libnats 3.4 drops a signature that begins with a zero byte, so one refusal proves nothing.
  for (int attempt = 0; attempt < 4; ++attempt) {
    natsConnection* connection = nullptr;
    natsStatus status = natsConnection_Connect(&connection, made);
    if (status == NATS_OK) return {connection, natsConnection_Destroy};
    EXPECT_EQ(status, NATS_CONNECTION_AUTH_FAILED);
  }
  return nullptr;
}

bool may_publish(const Connection& connection, const Subject& subject) {
  const char* error = nullptr;
  natsConnection_Publish(connection.get(), subject.str().c_str(), "", 0);
  EXPECT_EQ(natsConnection_Flush(connection.get()), NATS_OK);
  return natsConnection_GetLastError(connection.get(), &error) == NATS_OK;
}

bool ends(const Connection& connection) {
  for (int i = 0; i < 3000 && !natsConnection_IsClosed(connection.get()); ++i) nats_Sleep(10);
  return natsConnection_IsClosed(connection.get());
}

TEST(Tickets, AdmitOnlyTheirHolderWithItsPermissions) {
  TestServer server(ServerTickets{"secret", {.after = 10}});
  Connection own = log_in(server, kubelet("a", 11));
  ASSERT_TRUE(own);
  EXPECT_TRUE(may_publish(own, kSubjects.heartbeat("node", "a")));
  EXPECT_FALSE(may_publish(own, kSubjects.heartbeat("node", "b")));

  NatsOptions copied = kubelet("a", 11);
  copied.password = "another";
  EXPECT_FALSE(log_in(server, copied));
  EXPECT_FALSE(log_in(server, kubelet("a", 11, "of another cluster")));
  EXPECT_FALSE(log_in(server, kubelet("a", 10)));
}

TEST(Tickets, EndWithTheirRevocation) {
  constexpr uint64_t kAfterRestore = 1'800'000'000'000'001;
  TestServer server(ServerTickets{"secret", {.after = 10}});
  Connection a = log_in(server, kubelet("a", kAfterRestore)), b = log_in(server, kubelet("b", 12));
  ASSERT_TRUE(a && b);
  server.reload(ServerTickets{"secret", {10, {keys("a").at("kubelet:a")}}});
  EXPECT_TRUE(ends(a));
  EXPECT_FALSE(log_in(server, kubelet("a", kAfterRestore)));
  EXPECT_TRUE(may_publish(b, kSubjects.heartbeat("node", "b")));

  server.reload(ServerTickets{"secret", {.after = kAfterRestore}});
  EXPECT_TRUE(ends(b));
  EXPECT_TRUE(log_in(server, kubelet("c", kAfterRestore + 1)));
}

TEST(Keys, StandForOneUserOrForNone) {
  auto user = [](const std::string& node, const std::string& key_of) {
    BusUser out = user_of(*find_actor("kubelet:" + node), node);
    out.password = "password of " + node;
    out.key = keys(key_of).at("kubelet:" + key_of);
    return out;
  };
  TestServer without(std::vector{BusUser{.actor = "any", .password = "any"}});
  EXPECT_FALSE(log_in(without, kubelet("a", 1), Login::Way::kKey));

  TestServer server(std::vector{user("a", "a"), user("b", "b"), user("c", "b")});
  Connection a = log_in(server, kubelet("a", 1), Login::Way::kKey);
  ASSERT_TRUE(a);
  EXPECT_TRUE(may_publish(a, kSubjects.heartbeat("node", "a")));
  EXPECT_FALSE(may_publish(a, kSubjects.heartbeat("node", "b")));
  EXPECT_FALSE(log_in(server, kubelet("b", 1), Login::Way::kKey));
  EXPECT_TRUE(log_in(server, kubelet("b", 1), Login::Way::kPassword));
  server.reload(std::vector{user("b", "b")});
  EXPECT_TRUE(ends(a));
}

TEST(Keys, AreIgnoredUnlessAllAreValid) {
  std::string good = keys_of("a", "password");
  ASSERT_FALSE(parse_keys("a", good).empty());
  EXPECT_TRUE(parse_keys("b", good).empty());
  for (size_t i = 0; i < good.size(); ++i) {
    std::string changed = good;
    changed[i] = changed[i] == 'A' ? 'B' : 'A';
    EXPECT_TRUE(parse_keys("a", changed).empty()) << changed;
  }
  EXPECT_FALSE(is_user_key(ticket_account("secret")));
}

}  // namespace
}  // namespace kubus::bus
