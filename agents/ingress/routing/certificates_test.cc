// Which certificate each host gets.
#include "agents/ingress/routing/certificates.h"

#include <gtest/gtest.h>

#include "agents/ingress/routing/tls_secret.h"
#include "agents/ingress/testing/objects.h"
#include "services/common/host/pki/pki.h"

namespace kubus::ingress {
namespace {

struct CertificatesTest : ::testing::Test {
  static constexpr int kRsa = 1, kEc = 2;

  // The certificate's text is the namespace and the type of the key.
  void offer(const std::string& ns, int key_type, std::vector<std::string> listed,
             std::vector<std::string> own_names = {}, uint16_t port = 0) {
    TlsSecret secret{ns + std::to_string(key_type), "", "", std::move(own_names), key_type};
    choice.add({port, ns, ns, std::move(listed), std::move(secret)});
  }
  void serve(const std::string& ns, const std::string& host, int64_t since) {
    choice.add_user(0, host, testing::gateway_object("httproutes", "r", "", ns), since);
  }
  std::string lines(const acme::HostOwners& reserved = {}, uint16_t port = 0) const {
    std::string out;
    for (const Certificate& c : choice.choose(port, reserved)) {
      out += c.pem.empty() ? "node" : c.pem;
      for (const std::string& host : c.hosts) out += " " + host;
      for (const std::string& host : c.exceptions) out += " !" + host;
      out += ";";
    }
    return out;
  }

  CertificateChoice choice;
};

TEST_F(CertificatesTest, AnEntryWithoutHostsHasItsNamesExceptForeignOnes) {
  offer("bob", kEc, {}, {"bob.x", "shop.x", "unused.x"});
  offer("bob", kRsa, {}, {"bob.x"});
  serve("bob", "bob.x", 1);
  serve("ann", "shop.x", 2);
  EXPECT_EQ(lines(), "bob2 bob.x unused.x;bob1 bob.x;");
}

TEST_F(CertificatesTest, TheOwnerComesBeforeOlderOffers) {
  offer("bob", kEc, {"shop.x", "blog.x"});
  serve("ann", "shop.x", 2);
  serve("bob", "shop.x", 3);
  EXPECT_EQ(lines(), "bob2 blog.x shop.x;");
  offer("ann", kRsa, {"*.x"});
  EXPECT_EQ(lines(), "ann1 *.x !blog.x;bob2 blog.x;");
}

TEST_F(CertificatesTest, AWildcardServesOnlyHostsWhoseOwnerHasNoCertificate) {
  offer("bob", kEc, {}, {"*.x"});
  offer("ann", kRsa, {"shop.x"});
  offer("cy", kEc, {"*.x"});
  for (const char* host : {"shop.x", "plain.x"}) serve("ann", host, 2);
  serve("bob", "bob.x", 2);
  EXPECT_EQ(lines(), "cy2 *.x !shop.x;bob2 bob.x;ann1 shop.x;");
}

TEST_F(CertificatesTest, AReservedHostGetsNoForeignCertificateOnAnyPort) {
  const acme::HostOwners reserved{{"shop.x", "ann"}};
  offer("bob", kEc, {"*.x"});
  offer("bob", kEc, {}, {"shop.x"}, 8443);
  serve("bob", "shop.x", 1);
  EXPECT_EQ(lines(reserved), "bob2 *.x !shop.x;node shop.x;");
  EXPECT_EQ(lines(reserved, 8443), "node shop.x;");
  offer("ann", kRsa, {"shop.x"});
  EXPECT_EQ(lines(reserved), "bob2 *.x !shop.x;ann1 shop.x;");
  EXPECT_EQ(lines(reserved, 8443), "ann1 shop.x;");
}

TEST(ServedCertificate, IsValidOnlyForItsNamesAndItsTime) {
  constexpr int64_t kNow = 1'800'000'000, kDay = 86'400;
  const std::string pem =
      pki::issue(pki::make_authority("ca", kNow).value(), {.common_name = "a",
                                                           .dns_names = {"*.example.com"},
                                                           .server = true,
                                                           .now_unix_seconds = kNow,
                                                           .days = 2})
          .value()
          .certificate_pem;
  EXPECT_TRUE(is_valid_for(pem, "shop.example.com", kNow));
  EXPECT_FALSE(is_valid_for(pem, "a.shop.example.com", kNow));
  EXPECT_FALSE(is_valid_for(pem, "shop.example.com", kNow + 3 * kDay));
  EXPECT_FALSE(is_valid_for(pem, "shop.example.com", kNow - 300 * kDay));
  EXPECT_FALSE(is_valid_for("", "shop.example.com", kNow));
}

}  // namespace
}  // namespace kubus::ingress
