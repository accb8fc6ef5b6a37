#include "services/common/net/proxies/proxies.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kubus::http {
namespace {

// "direct", "HOST PORT AUTHORIZATION", or the error.
std::string way_to_chat(const Proxies& proxies, bool tls = true) {
  auto chosen = proxies.choose({tls, "Hooks.chat.example", "198.51.100.7", "443"});
  if (!chosen) return chosen.error().message;
  if (!chosen->has_value()) return "direct";
  return (*chosen)->host + " " + (*chosen)->port + " " + (*chosen)->authorization;
}

TEST(Proxies, AreChosenByTheTargetsScheme) {
  EXPECT_EQ(way_to_chat({"http://a:3128/", "b", ""}), "a 3128 ");
  EXPECT_EQ(way_to_chat({"http://a:3128/", "b", ""}, false), "b 80 ");
  EXPECT_EQ(way_to_chat({"http://a:3128/", "", ""}, false), "direct");
  EXPECT_EQ(way_to_chat({"http://me:p%40ss@[fd00::1]:8", "", ""}), "fd00::1 8 Basic bWU6cEBzcw==");
}

TEST(Proxies, HaveExceptions) {
  for (const char* list : {"*", "a, chat.example", ".chat.example", "*.CHAT.example",
                           "hooks.chat.example:443", "198.51.100.0/24", "198.51.100.7:443"})
    EXPECT_EQ(way_to_chat({"p:1", "", list}), "direct") << list;
  for (const char* list : {",", ".", "hat.example", "chat.example:80", "198.51.101.0/24", "::1"})
    EXPECT_EQ(way_to_chat({"p:1", "", list}), "p 1 ") << list;
}

TEST(Proxies, AMalformedOneIsAnErrorWithoutItsPassword) {
  for (const char* url : {"socks5://me:hush@p:1", "https://me:hush@p", "me:hush%@p", "me:hush@p:x",
                          "http://me:hush@", "http://me:hush@p/path"}) {
    EXPECT_THAT(way_to_chat({url, "", ""}),
                ::testing::AllOf(::testing::HasSubstr("HTTPS_PROXY must have the form"),
                                 ::testing::Not(::testing::HasSubstr("hush"))))
        << url;
  }
}

}  // namespace
}  // namespace kubus::http
