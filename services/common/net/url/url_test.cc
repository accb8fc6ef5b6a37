#include "services/common/net/url/url.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "services/common/net/url/redirect.h"

namespace kubus::targets {
namespace {

std::string parts_of(std::string_view text, UrlBytes allowed = UrlBytes::kVisibleAscii) {
  auto url = parse_url(text, allowed);
  return url ? fmt::format("{} {} {}", url->host, url->port, url->target) : "invalid";
}

TEST(Url, KeepsItsPartsAsWritten) {
  EXPECT_EQ(parts_of("http://h"), "h 80 /");
  EXPECT_EQ(parts_of("HTTPS://H?a=b"), "H 443 /?a=b");
  EXPECT_EQ(parts_of("http://[fd00::1%eth0]:81/x?"), "fd00::1%eth0 81 /x?");
  EXPECT_EQ(parts_of("https://[192.0.2.1]:6443"), "192.0.2.1 6443 /");
  EXPECT_EQ(parts_of("http://192.0.2.1.example.org"), "192.0.2.1.example.org 80 /");
  EXPECT_EQ(parts_of("http://h//../{a}|%2f%?b[]=c+d:@"), "h 80 //../{a}|%2f%?b[]=c+d:@");
  EXPECT_EQ(parts_of("http://h/ä b", UrlBytes::kAny), "h 80 /ä b");
}

TEST(Url, RejectsWhatCannotBeRequested) {
  for (const char* bad : {"ftp://h", "http://", "http://h:x/", "http://h:80x", "http://h:/",
                          "http://h/ a", "http://u@h", "http://h/#f", "http://:80/", "http://[::1",
                          "http://h:65536", "http://h:123456/"})
    EXPECT_EQ(parts_of(bad), "invalid") << bad;
}

TEST(Url, ARedirectIsRelativeToTheRequest) {
  Url from = *parse_url("https://id.example:8443/realm/config?x=1");
  EXPECT_EQ(redirected_url(from, "/other#part"), "https://id.example:8443/other");
  EXPECT_EQ(redirected_url(from, "keys?at=a:b"), "https://id.example:8443/realm/keys?at=a:b");
  EXPECT_EQ(redirected_url(from, "//cdn.example/k"), "https://cdn.example/k");
  EXPECT_EQ(redirected_url(from, "http://plain.example/"), "http://plain.example/");
}

}  // namespace
}  // namespace kubus::targets
