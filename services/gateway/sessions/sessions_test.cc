#include "services/gateway/sessions/sessions.h"

#include <gmock/gmock.h>

#include <boost/json.hpp>
#include <deque>
#include <map>
#include <optional>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/scalars.h"
#include "services/gateway/streams/proxy_text.h"
#include "services/gateway/testing/exchange.h"

namespace kubus::gateway {
namespace {

using ::testing::HasSubstr;

// A browser with its cookies, before a gateway whose provider answers when the test says so.
class SessionsTest : public ::testing::Test,
                     public bus::Clock,
                     public bus::Random,
                     public reach::Https {
 protected:
  static constexpr char kIssuer[] = "https://id.example";

  std::shared_ptr<FakeExchange> ask(const char* method, const std::string& target,
                                    const boost::json::object& body = {},
                                    const Headers& more = {}) {
    auto e = std::make_shared<FakeExchange>(method, target);
    e->r.body = boost::json::serialize(body);
    e->r.headers = {{"host", "k:6443"}};
    e->r.headers.insert(more.begin(), more.end());
    if (!key.empty()) e->r.headers.emplace("kubus-session", key);
    for (const auto& [name, value] : jar) e->r.headers.emplace("cookie", name + "=" + value);
    passed.reset();
    sessions.handle(e);
    take_cookies(*e);
    return e;
  }

  void take_cookies(const FakeExchange& e) {
    for (const auto& [name, text] : e.headers) {
      if (name != "Set-Cookie") continue;
      EXPECT_THAT(text, HasSubstr("; Path=/; Secure; HttpOnly; SameSite=Strict"));
      size_t equals = text.find('='), end = text.find(';');
      EXPECT_LE(end, 4096u);
      jar[text.substr(0, equals)] = text.substr(equals + 1, end - equals - 1);
    }
    std::erase_if(jar, [](const auto& cookie) { return cookie.second.empty(); });
  }

  // Answers the oldest request to the provider, and returns its body.
  std::string provider_answers(const FakeExchange& e, int status, const boost::json::object& body) {
    auto [request, done] = std::move(calls.at(0));
    calls.pop_front();
    done(reach::Answer{status, {}, boost::json::serialize(body)});
    take_cookies(e);
    return request.message.body;
  }

  std::string id_token(const std::string& nonce) const {
    boost::json::object claims{
        {"iss", kIssuer}, {"aud", "c"}, {"nonce", nonce}, {"exp", time + 60}};
    return "h." + codec::base64url(as_bytes(boost::json::serialize(claims))) + ".s";
  }

  // Returns the request that the browser would send to the provider.
  HttpRequest begin_login() {
    auto e = ask("POST", "/ui/session/start", {{"issuer", kIssuer}, {"origin", "https://k:6443"}});
    HttpRequest out;
    EXPECT_TRUE(parse_target(text_in(boost::json::parse(e->body), "url"), &out));
    return out;
  }

  void log_in() {
    HttpRequest url = begin_login();
    auto e =
        ask("POST", "/ui/session/finish", {{"state", url.query_value("state")}, {"code", "x"}});
    provider_answers(*e, 200,
                     {{"id_token", id_token(url.query_value("nonce"))}, {"refresh_token", "r1"}});
    EXPECT_EQ(e->body, "{}");
  }

  bus::Instant now() const override { return {}; }
  int64_t wall_ns() const override { return time * 1'000'000'000; }
  std::unique_ptr<bus::Timer> after(bus::Duration, std::function<void()>) override { return {}; }
  uint64_t next() override { return ++counter; }
  std::unique_ptr<reach::Call> send(const reach::Server&, reach::Request r, Done done) override {
    calls.emplace_back(std::move(r), std::move(done));
    return std::make_unique<reach::Call>();
  }

  int64_t time = 1000;
  uint64_t counter = 0;
  std::string key = std::string(64, 'a');
  std::map<std::string, std::string> jar;
  std::deque<std::pair<reach::Request, Done>> calls;
  std::optional<HttpRequest> passed;
  static Result<Sessions::Known> known(const std::string& issuer) {
    if (issuer != kIssuer) return Error(Code::kUnauthorized, "unknown");
    return Sessions::Known{{issuer, "c"},
                           {issuer + "/auth", issuer + "/token", "", issuer + "/end"}};
  }
  Sessions sessions{*this, *this, *this, known,
                    [this](const std::shared_ptr<Exchange>& e) { passed = e->request(); }};
};

TEST_F(SessionsTest, ATokenReplacesAllOtherCredentialsAndNothingElsePasses) {
  ask("POST", "/ui/session/token", {{"token", "secret"}});
  jar["theme"] = "dark";
  ask("GET", "/api", {}, {{"authorization", "Bearer other"}});
  ASSERT_TRUE(passed);
  EXPECT_EQ(passed->peer.user, "");
  EXPECT_EQ(passed->headers,
            (decltype(passed->headers){
                {"authorization", "Bearer secret"}, {"cookie", "theme=dark"}, {"host", "k:6443"}}));
}

TEST_F(SessionsTest, NeitherHalfWorksAlone) {
  ask("POST", "/ui/session/token", {{"token", "secret"}});
  key.clear();
  ask("GET", "/api/v1/namespaces/a/pods/b/proxy/");
  ASSERT_TRUE(passed);
  EXPECT_EQ(passed->headers, (decltype(passed->headers){{"host", "k:6443"}}));
  EXPECT_EQ(ask("POST", "/ui/session/end")->status, 400);
  key = std::string(64, 'b');
  EXPECT_EQ(ask("GET", "/api")->status, 401);
  key = std::string(64, 'a');
  EXPECT_EQ(ask("GET", "/api", {}, {{"sec-fetch-site", "same-site"}})->status, 403);
  jar.begin()->second[100] ^= 1;
  EXPECT_EQ(ask("GET", "/api")->status, 401);
  jar.clear();
  EXPECT_EQ(ask("GET", "/api")->status, 401);
  EXPECT_FALSE(passed);
}

TEST_F(SessionsTest, ALargeTokenTakesSeveralCookies) {
  std::string large(32 << 10, 'x');
  ask("POST", "/ui/session/token", {{"token", large}});
  auto stale = jar;
  ask("GET", "/api");
  EXPECT_EQ(passed.value().header("authorization"), "Bearer " + large);
  ask("POST", "/ui/session/token", {{"token", "small"}});
  EXPECT_EQ(jar.size(), 1u);
  jar.merge(stale);
  ask("GET", "/api");
  EXPECT_EQ(passed.value().header("authorization"), "Bearer small");
  EXPECT_EQ(ask("POST", "/ui/session/token", {{"token", large + "x"}})->status, 400);
  EXPECT_EQ(ask("POST", "/ui/session/token", {{"token", "a\r\nb"}})->status, 400);
}

TEST_F(SessionsTest, ALoginNeedsItsOwnStateAndNonce) {
  HttpRequest url = begin_login();
  EXPECT_EQ(url.query_value("redirect_uri"), "https://k:6443/ui/callback");
  EXPECT_EQ(ask("POST", "/ui/session/finish", {{"state", "other"}, {"code", "x"}})->status, 401);
  EXPECT_TRUE(calls.empty());
  auto e = ask("POST", "/ui/session/finish", {{"state", url.query_value("state")}, {"code", "x"}});
  provider_answers(*e, 200, {{"id_token", id_token("other")}});
  EXPECT_EQ(e->status, 401);
  EXPECT_EQ(ask("GET", "/api")->status, 401);
}

TEST_F(SessionsTest, ARefreshRotatesTheTokensAndALogoutRevokesThem) {
  log_in();
  EXPECT_EQ(jar.size(), 1u);
  time += 60;
  EXPECT_EQ(ask("GET", "/api")->status, 401);
  auto away = ask("POST", "/ui/session/refresh");
  provider_answers(*away, 502, {});
  EXPECT_EQ(away->status, 503);
  EXPECT_THAT(provider_answers(*ask("POST", "/ui/session/refresh"), 200,
                               {{"id_token", id_token("")}, {"refresh_token", "r2"}}),
              HasSubstr("refresh_token=r1"));
  ask("GET", "/api");
  EXPECT_EQ(passed.value().header("authorization"), "Bearer " + id_token(""));
  auto ended = ask("POST", "/ui/session/end");
  EXPECT_TRUE(jar.empty());
  EXPECT_THAT(provider_answers(*ended, 200, {}), HasSubstr("token=r2"));
}

TEST_F(SessionsTest, AnAddressCanCauseOnlyFewRequestsAtOnce) {
  log_in();
  for (int i = 0; i < 32; ++i) EXPECT_EQ(ask("POST", "/ui/session/refresh")->status, 0);
  EXPECT_EQ(ask("POST", "/ui/session/refresh")->status, 429);
}

TEST(SessionCookies, APodCannotSetThem) {
  Headers sent{{"set-cookie", "__Host-kubus-session-443-0=; Path=/"}, {"set-cookie", "a=b"}};
  EXPECT_EQ(proxied_headers(sent, {}), (Headers{{"set-cookie", "a=b"}}));
}

}  // namespace
}  // namespace kubus::gateway
