#include "services/gateway/auth/id_tokens.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "bus/kit/testing/cluster.h"
#include "services/common/net/oidc/testing/key.h"
#include "services/gateway/auth/tokens.h"
#include "services/gateway/testing/exchange.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;
using std::chrono::minutes;
using std::chrono::seconds;
using testing::HasSubstr;

struct SimulatedProvider : reach::Https {
  struct Running : reach::Call {
    std::unique_ptr<bus::Timer> timer;
  };
  explicit SimulatedProvider(bus::Clock& c) : clock(c) {}

  std::unique_ptr<reach::Call> send(const reach::Server&, reach::Request request,
                                    Done done) override {
    bool for_keys = request.message.target == "/keys";
    fetches += for_keys ? 0 : 1;
    json::object body{{"issuer", issuer}, {"jwks_uri", "https://id.test/keys"}};
    if (for_keys) body = {{"keys", keys}};
    Result<reach::Answer> answer = reach::Answer{200, {}, json::serialize(body)};
    if (request.message.target == "/discovery" && !moved_to.empty())
      answer = reach::Answer{301, {{"location", moved_to}}, ""};
    if (hangs) answer = Error(Code::kTimeout, "no answer");
    auto call = std::make_unique<Running>();
    call->timer = clock.after(hangs ? request.timeout : std::chrono::milliseconds(10),
                              [done, answer] { Done{done}(Result<reach::Answer>(answer)); });
    return call;
  }

  bus::Clock& clock;
  std::string issuer = "https://id.test", moved_to;
  json::array keys;
  bool hangs = false;
  int fetches = 0;
};

class IdTokensTest : public testing::Test {
 protected:
  static const oidc::TestKey& key(size_t index) {
    static const oidc::TestKey kKeys[] = {oidc::TestKey("old"), oidc::TestKey("new")};
    return kKeys[index];
  }

  IdTokensTest() {
    provider_.keys.push_back(key(0).web_key());
    start();
  }

  void start(const std::string& ca = "") {
    oidc::ProviderConfig config{.issuer = "https://id.test",
                                .discovery_url = "https://id.test/discovery",
                                .ca = ca,
                                .audiences = {"kubus"},
                                .username = {.claim = "sub"}};
    id_tokens_.emplace(host_.ports(), client_);
    id_tokens_->start(provider_, {.providers = {config},
                                  .saved = saved_,
                                  .save = [this](const std::string& text) { saved_ = text; }});
    tokens_.use(&*id_tokens_);
  }

  std::string token_of(const std::string& name, size_t index = 0, int64_t lifetime = 86400) {
    return key(index).sign(json::object{{"iss", "https://id.test"},
                                        {"aud", "kubus"},
                                        {"sub", name},
                                        {"exp", host_.ports().clock.wall_seconds() + lifetime}});
  }

  // Returns the name, or the error's message.
  std::string ask(const std::string& bearer) {
    std::string out;
    tokens_.authenticate(bearer, [&](Result<Peer> p) { out = p ? p->user : p.error().message; });
    if (out.empty()) cluster_.world.run_until([&] { return !out.empty(); }, seconds(60));
    return out;
  }

  std::shared_ptr<Exchange> watch(const std::string& bearer, bool* gone) {
    auto exchange = tokens_.guard(bearer, std::make_shared<FakeExchange>("GET", "/api/v1/pods"));
    exchange->on_gone([gone] { *gone = true; });
    return exchange;
  }

  kit::testing::Cluster cluster_;
  bus::sim::Host& host_ = cluster_.host("gateway");
  kit::Client client_{host_.ports(), cluster_.client_options("gateway")};
  SimulatedProvider provider_{host_.ports().clock};
  std::string saved_;
  std::optional<IdTokens> id_tokens_;
  Tokens tokens_{host_.ports(), client_, nullptr};
};

TEST_F(IdTokensTest, ANewKeyWorksAtOnceAndAWithdrawnOneEndsCachedTokensAndStreams) {
  std::string old = token_of("a@b");
  EXPECT_EQ(ask(old), "a@b");
  bool gone = false;
  auto stream = watch(old, &gone);
  provider_.keys.push_back(key(1).web_key());
  EXPECT_EQ(ask(token_of("a@b", 1)), "a@b");
  cluster_.world.run_for(seconds(20));
  EXPECT_FALSE(gone);
  provider_.keys.erase(provider_.keys.begin());
  cluster_.world.run_for(minutes(5));
  EXPECT_TRUE(gone);
  EXPECT_THAT(ask(old), HasSubstr("no key of the provider"));
}

TEST_F(IdTokensTest, UnknownKeysCauseFewFetchesAndBoundedWaiting) {
  std::string forged = token_of("a@b", 1);
  int answers = 0;
  auto send = [&] { tokens_.authenticate(forged, [&](Result<Peer> p) { answers += p ? 0 : 1; }); };
  for (int i = 0; i < 300; ++i) send();
  EXPECT_EQ(answers, 300 - 256);
  for (int i = 0; i < 300; ++i) {
    send();
    cluster_.world.run_for(std::chrono::milliseconds(100));
  }
  cluster_.world.run_for(seconds(4));
  EXPECT_EQ(answers, 600);
  EXPECT_LE(provider_.fetches, 12);
}

TEST_F(IdTokensTest, KnownKeysWorkWithoutTheProviderAlsoAfterARestart) {
  EXPECT_EQ(ask(token_of("a@b")), "a@b");
  provider_.hangs = true;
  start();
  bus::Instant before = host_.ports().clock.now();
  EXPECT_EQ(ask(token_of("c@d")), "c@d");
  EXPECT_EQ(host_.ports().clock.now(), before) << "it doesn't wait";
  cluster_.world.run_for(minutes(30));
  EXPECT_THAT(id_tokens_->providers()[0]->error(), HasSubstr("no answer"));
  EXPECT_EQ(ask(token_of("e@f")), "e@f");
  start("another authority");
  EXPECT_THAT(ask(token_of("a@b")), HasSubstr("can't be fetched"));
  provider_.hangs = false;
  EXPECT_EQ(ask(token_of("a@b")), "a@b");
}

TEST_F(IdTokensTest, RedirectsAreFollowedButNotInCirclesOrWithoutTls) {
  for (const char* location : {"/discovery", "http://id.test/moved"}) {
    provider_.moved_to = location;
    EXPECT_THAT(ask(token_of("ann")), HasSubstr("can't be fetched")) << location;
  }
  provider_.moved_to = "https://other.test/moved";
  EXPECT_THAT(ask(token_of("ann")), testing::EndsWith("ann"));
}

TEST_F(IdTokensTest, TheDiscoveryDocumentMustNameTheIssuer) {
  provider_.issuer += "/";
  EXPECT_THAT(ask(token_of("a@b")), HasSubstr("can't be fetched"));
  EXPECT_THAT(id_tokens_->providers()[0]->error(), HasSubstr("\"https://id.test/\""));
}

TEST_F(IdTokensTest, ACachedTokenAndItsStreamEndWithItsTimeOrWithANewUser) {
  std::string brief = token_of("a@b", 0, 30), ann = token_of("ann");
  EXPECT_EQ(ask(brief), "a@b");
  EXPECT_EQ(ask(ann), "ann");
  bool brief_gone = false, ann_gone = false;
  auto of_brief = watch(brief, &brief_gone), of_ann = watch(ann, &ann_gone);
  cluster_.world.run_for(seconds(40));
  EXPECT_TRUE(brief_gone);
  EXPECT_FALSE(ann_gone);
  EXPECT_THAT(ask(brief), HasSubstr("expired"));
  cluster_.store.put(schema::builtin_kind("kubus.io", "users"), "",
                     kit::testing::parse(R"({"metadata":{"name":"ann"}})"));
  cluster_.world.run_for(seconds(10));
  EXPECT_TRUE(ann_gone);
  EXPECT_THAT(ask(ann), HasSubstr("belongs to a User"));
}

}  // namespace
}  // namespace kubus::gateway
