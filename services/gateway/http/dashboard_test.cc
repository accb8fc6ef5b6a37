#include <gmock/gmock.h>

#include "services/dashboard/serve/page.h"
#include "services/dashboard/serve/sites.h"
#include "services/gateway/testing/exchange.h"

namespace kubus::dashboard {
namespace {

using gateway::FakeExchange;
using testing::HasSubstr;

FakeExchange request_with(const http::Headers& headers, std::string_view target = "/api") {
  FakeExchange e("GET", target);
  e.r.headers.insert(headers.begin(), headers.end());
  return e;
}

FakeExchange page_at(std::string_view target, const http::Headers& headers = {}) {
  FakeExchange e = request_with(headers, target);
  EXPECT_TRUE(is_for_page(e.r)) << target;
  answer_page(e, {"gateway", "a\"b", ""});
  return e;
}

std::string header_of(const FakeExchange& e, std::string_view name) {
  auto found = std::ranges::find(e.headers, name, &http::Headers::value_type::first);
  return found == e.headers.end() ? "" : found->second;
}

TEST(Page, EveryViewGetsTheIndexWithItsPolicy) {
  for (const char* target : {"/ui/", "/ui/object/pods/shop/app.js?at=3", "/ui/../api"}) {
    FakeExchange e = page_at(target);
    EXPECT_THAT(e.body, HasSubstr("/ui/assets/app.js"));
    EXPECT_THAT(header_of(e, "Content-Security-Policy"), HasSubstr("default-src 'none'"));
  }
  EXPECT_EQ(page_at("/ui/assets/other.js").status, 404);
  EXPECT_EQ(page_at("/ui/session").body, R"({"mode":"gateway","name":"a\"b","namespace":""})");
}

TEST(Page, RedirectsOnlyBrowsersFromTheRoot) {
  EXPECT_EQ(header_of(page_at("/ui?at=5"), "Location"), "/ui/?at=5");
  EXPECT_EQ(header_of(page_at("/", {{"accept", "text/html,*/*"}}), "Location"), "/ui/");
  EXPECT_FALSE(is_for_page(request_with({{"accept", "*/*"}}, "/").r));
  EXPECT_FALSE(is_for_page(request_with({}, "/uid").r));
}

TEST(Page, BehindAProxyKeepsTheRootAndStoresNoToken) {
  http::Headers forwarded{{"accept", "text/html"}, {"x-forwarded-for", "127.0.0.1"}};
  EXPECT_FALSE(is_for_page(request_with(forwarded, "/").r));
  EXPECT_THAT(page_at("/ui/session", forwarded).body, HasSubstr(R"("sharedOrigin":true)"));
  // Without credentials of the proxy, a browser can't open a Pod's page.
  FakeExchange anonymous = request_with(forwarded, "/ui/session");
  anonymous.r.peer = {};
  answer_page(anonymous, {"gateway", "a", ""});
  EXPECT_THAT(anonymous.body, testing::Not(HasSubstr("sharedOrigin")));
}

TEST(Page, CompressesIfAcceptedAndRevalidates) {
  const char* script = "/ui/assets/app.js";
  FakeExchange plain = page_at(script), small = page_at(script, {{"accept-encoding", "br, gzip"}});
  EXPECT_EQ(header_of(small, "Content-Encoding"), "gzip");
  EXPECT_LT(small.body.size(), plain.body.size());
  EXPECT_EQ(page_at(script, {{"accept-encoding", "gzip; q=0.0"}}).body, plain.body);
  http::Headers known{{"if-none-match", header_of(plain, "ETag")}};
  EXPECT_EQ(page_at(script, known).status, 304);
  EXPECT_EQ(page_at("/ui/assets/app.css", known).status, 200);
}

TEST(Sites, OnlyOtherSitesBorrowACertificate) {
  auto borrows = [](http::Headers headers) {
    headers.emplace_back("host", "a:6443");
    return borrows_certificate(request_with(headers).r);
  };
  EXPECT_FALSE(borrows({}));
  EXPECT_FALSE(borrows({{"sec-fetch-site", "same-origin"}}));
  EXPECT_FALSE(borrows({{"sec-fetch-site", "none"}}));
  EXPECT_FALSE(borrows({{"origin", "https://a:6443"}}));
  EXPECT_TRUE(borrows({{"sec-fetch-site", "same-site"}}));
  for (const char* origin : {"null", "https://a", "https://a:64430", "https://b:6443"})
    EXPECT_TRUE(borrows({{"origin", origin}})) << origin;
  EXPECT_TRUE(
      borrows({{"origin", "https://b"}, {"upgrade", "websocket"}, {"user-agent", "Mozilla/5.0"}}));
  EXPECT_FALSE(borrows({{"origin", "http://localhost"}, {"upgrade", "websocket"}}));
  EXPECT_FALSE(borrows({{"origin", "http://localhost:8001"}, {"x-forwarded-for", "127.0.0.1"}}));
}

TEST(Sites, LoopbackHasThreeNames) {
  for (const char* host : {"127.0.0.1:80", "127.0.0.1", "LOCALHOST:9000", "[::1]:1"})
    EXPECT_TRUE(names_loopback(request_with({{"host", host}}).r)) << host;
  for (const char* host : {"", "80", "127.0.0.1.example:80", "localhost:80@example", "127.0.0.11"})
    EXPECT_FALSE(names_loopback(request_with({{"host", host}}).r)) << host;
}

}  // namespace
}  // namespace kubus::dashboard
