#include "services/gateway/auth/user_tokens.h"

#include <gtest/gtest.h>

#include "bus/kit/testing/cluster.h"
#include "schemas/lib/token/person.h"
#include "services/gateway/testing/exchange.h"

namespace kubus::gateway {
namespace {

using std::chrono::seconds;

class UserTokensTest : public testing::Test {
 protected:
  UserTokensTest() {
    put("ann", "a");
    put("bob", "b");
  }

  void put_user(const std::string& text) {
    cluster_.store.put(users_, "", kit::testing::parse(text));
  }
  void put(const std::string& name, const std::string& secret) {
    put_user(R"({"metadata":{"name":")" + name + R"("},"spec":{"tokenDigest":")" +
             token::digest_of(token::person_token(name, secret)) + "\"}}");
  }

  Result<std::shared_ptr<Exchange>> connect(const std::string& name, const std::string& secret) {
    auto exchange = std::make_shared<FakeExchange>("GET", "/api/v1/pods?watch=1");
    server_side_ = exchange;
    std::optional<Result<std::shared_ptr<Exchange>>> out;
    tokens_.authenticate(token::person_token(name, secret), std::move(exchange),
                         [&](auto guarded) { out.emplace(std::move(guarded)); });
    cluster_.world.run_until([&] { return out.has_value(); }, seconds(60));
    return *out;
  }

  void remove(const std::string& name) {
    cluster_.store.erase({&users_, "", name});
    cluster_.world.run_for(std::chrono::milliseconds(100));
  }

  const schema::KindInfo& users_ = schema::builtin_kind("kubus.io", "users");
  kit::testing::Cluster cluster_;
  bus::sim::Host& host_ = cluster_.host("gateway");
  kit::Client client_{host_.ports(), cluster_.client_options("gateway")};
  UserTokens tokens_{host_.ports(), client_};
  std::weak_ptr<FakeExchange> server_side_;  // of the last connection
  int gone_ = 0;
};

TEST_F(UserTokensTest, ATokenIsItsUserWithoutGroups) {
  auto ann = connect("ann", "a");
  ASSERT_TRUE(ann) << ann.error().message;
  EXPECT_EQ((*ann)->request().peer.user, "ann");
  EXPECT_TRUE((*ann)->request().peer.groups.empty());
  EXPECT_EQ(connect("bob", "a").error().code, Code::kUnauthorized);
  EXPECT_EQ(connect("eve", "a").error().code, Code::kUnauthorized);
  put_user(R"({"metadata":{"name":"program"}})");
  EXPECT_EQ(connect("program", "").error().code, Code::kUnauthorized);
  cluster_.store.erase({&users_, "", "ann"});
  EXPECT_EQ(connect("ann", "a").error().code, Code::kUnauthorized);
}

TEST_F(UserTokensTest, DeletingAUserEndsItsStreamsOnly) {
  auto bob = *connect("bob", "b");
  auto of_bob = server_side_;
  auto ann = *connect("ann", "a");
  ann->on_gone([&] { ++gone_; });
  remove("ann");
  EXPECT_EQ(gone_, 1);
  EXPECT_TRUE(server_side_.expired());
  EXPECT_FALSE(of_bob.expired());
  ann->write(text_chunk("dropped"));
}

TEST_F(UserTokensTest, DeletingAUserEndsItsUpgradedConnections) {
  auto ann = *connect("ann", "a");
  std::weak_ptr<FakeSocket> wire = server_side_.lock()->socket;
  auto socket = ann->upgrade("");
  ann.reset();
  std::string received;
  socket->listen({[&](std::string_view part, bool) { received += part; }, {}, [&] { ++gone_; }});
  wire.lock()->receive("ls");
  EXPECT_EQ(received, "ls");
  remove("ann");
  EXPECT_EQ(gone_, 1);
  EXPECT_TRUE(wire.expired());
}

TEST_F(UserTokensTest, AStreamThatStartsAfterTheDeletionEnds) {
  auto ann = *connect("ann", "a");
  remove("ann");
  auto socket = ann->switch_protocols({});
  socket->listen({{}, {}, [&] { ++gone_; }});
  cluster_.world.run_for(seconds(1));
  EXPECT_EQ(gone_, 1);
}

TEST_F(UserTokensTest, ANewTokenEndsTheOldOneAlsoIfTheEventIsLost) {
  auto ann = *connect("ann", "a");
  ann->on_gone([&] { ++gone_; });
  put("ann", "a");
  cluster_.world.run_for(seconds(1));
  EXPECT_EQ(gone_, 0);
  host_.set_connected(false);
  put("ann", "new");
  cluster_.world.run_for(seconds(1));
  host_.set_connected(true);
  cluster_.world.run_for(seconds(5));
  EXPECT_EQ(gone_, 1);
}

}  // namespace
}  // namespace kubus::gateway
