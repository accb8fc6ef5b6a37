#include "agents/machine/setup/certificates.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>

#include "schemas/lib/codec/scalars.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/pki.h"

namespace kubus::machine {
namespace {

constexpr int64_t kStart = 1'700'000'000, kYear = int64_t{365} * 86400;

class Certificates : public testing::Test {
 protected:
  Certificates() {
    std::string pattern = testing::TempDir() + "certificates-XXXXXX";
    layout_.dir = ::mkdtemp(pattern.data());
    config_.address = "192.0.2.7";
    EXPECT_TRUE(make_directories(layout_.dir + "/pki"));
    EXPECT_TRUE(prepare_certificates(config_, layout_, kStart));
  }
  ~Certificates() override { std::filesystem::remove_all(layout_.dir); }

  std::string text(const std::string& name) const {
    auto out = read_file(layout_.pki(name));
    return out ? *out : "";
  }
  int64_t years_left(const std::string& name, int64_t now) const {
    return (pki::end_of(text(name)) - now) / kYear;
  }
  bool belongs_to_ca(const std::string& name) const {
    return pki::is_signed_by(text(name), text("ca.crt"));
  }
  void remove(const std::string& name) { std::filesystem::remove(layout_.pki(name)); }

  Layout layout_;
  ClusterConfig config_;
};

TEST_F(Certificates, TheFrontProxyHasOneAuthorityOnAllMachines) {
  std::string published = text("front-proxy-ca.crt");
  auto is_trusted = [&] { return pki::is_signed_by(text("front-proxy.crt"), published); };
  EXPECT_TRUE(is_trusted());
  EXPECT_FALSE(belongs_to_ca("front-proxy.crt"));
  // Another machine, or a cluster of an earlier release, has only the key of tokens.
  for (const char* name : {"front-proxy-ca.crt", "front-proxy.crt", "front-proxy.key", "ca.key"})
    remove(name);
  ASSERT_TRUE(prepare_certificates(config_, layout_, kStart));
  EXPECT_TRUE(is_trusted());
  int64_t later = kStart + kYear + 1;
  ASSERT_TRUE(renew_certificates(config_, layout_, later));
  EXPECT_EQ(years_left("front-proxy.crt", later), 2);
  EXPECT_TRUE(is_trusted());
  remove("sa.pub");
  ASSERT_TRUE(prepare_certificates(config_, layout_, later));
  EXPECT_FALSE(is_trusted()) << "a new key of tokens replaces the authority";
  EXPECT_TRUE(pki::is_signed_by(text("front-proxy.crt"), text("front-proxy-ca.crt")));
}

TEST_F(Certificates, ThePublicKeyOfTokensFollowsThePrivateOne) {
  pki::KeyPair other = *pki::make_signing_key();
  ASSERT_TRUE(write_file(layout_.pki("sa.key"), other.key_pem));
  ASSERT_TRUE(prepare_certificates(config_, layout_, kStart));
  EXPECT_EQ(text("sa.pub"), other.certificate_pem);
  remove("sa.key");
  ASSERT_TRUE(prepare_certificates(config_, layout_, kStart));
  EXPECT_NE(text("sa.pub"), other.certificate_pem);
  EXPECT_EQ(text("sa.pub"), *pki::public_key_of(text("sa.key")));
  ASSERT_TRUE(write_file(layout_.pki("sa.key"), "no key"));
  Status refused = prepare_certificates(config_, layout_, kStart);
  ASSERT_FALSE(refused);
  EXPECT_TRUE(refused.error().message.ends_with("sa.key: not a private key in PEM format"));
}

TEST_F(Certificates, TheKeyInTheKubeconfigNamesItsAlgorithm) {
  std::string key = pki::with_algorithm_label(text("admin.key"));
  EXPECT_TRUE(key.starts_with("-----BEGIN EC PRIVATE KEY-----"));
  EXPECT_EQ(*pki::public_key_of(key), *pki::public_key_of(text("admin.key")));
  EXPECT_NE(read_file(layout_.kubeconfig())->find(codec::base64(as_bytes(key))), std::string::npos);
}

TEST_F(Certificates, HaveTheLongestNameOfANode) {
  config_.node = std::string(253, 'n');
  ASSERT_TRUE(prepare_certificates(config_, layout_, kStart));
  EXPECT_EQ(pki::common_name_of(text("node.crt")), "system:node:" + config_.node);
}

TEST_F(Certificates, TheApiHasTheHostNameAndFurtherNamesWhileTheyAreSet) {
  pki::CertificateRequest further{.dns_names = {"api.example.com"},
                                  .ip_addresses = {"2001:db8::1"}};
  config_.api_names = {"api.example.com", "2001:db8::1"};
  ASSERT_TRUE(prepare_certificates(config_, layout_, kStart));
  std::string first = text("gateway.crt");
  EXPECT_TRUE(pki::covers(first, further));
  EXPECT_TRUE(pki::covers(first, {.dns_names = {host_name()}}));
  ASSERT_TRUE(prepare_certificates(config_, layout_, kStart));
  EXPECT_EQ(text("gateway.crt"), first);
  config_.api_names.clear();
  ASSERT_TRUE(prepare_certificates(config_, layout_, kStart));
  EXPECT_FALSE(pki::covers(text("gateway.crt"), further));
}

TEST_F(Certificates, AreRenewedInTheirLastYear) {
  EXPECT_EQ(years_left("gateway.crt", kStart), 2);
  EXPECT_EQ(years_left("admin.crt", kStart), 10);
  std::string gateway = text("gateway.crt");
  ASSERT_TRUE(write_file(layout_.kubeconfig(), "changed by its owner"));
  ASSERT_TRUE(renew_certificates(config_, layout_, kStart + kYear - 1));
  EXPECT_EQ(text("gateway.crt"), gateway);
  int64_t now = kStart + kYear + 1;
  ASSERT_TRUE(renew_certificates(config_, layout_, now));
  EXPECT_EQ(years_left("gateway.crt", now), 2);
  EXPECT_TRUE(belongs_to_ca("gateway.crt"));
  EXPECT_EQ(*read_file(layout_.kubeconfig()), "changed by its owner");
}

TEST_F(Certificates, TheCaIsRenewedWithItsKey) {
  EXPECT_EQ(note_on_certificates(layout_, kStart + 9 * kYear - 1), "");
  int64_t now = kStart + 9 * kYear + 1;
  EXPECT_EQ(
      note_on_certificates(layout_, now).find("the cluster's CA expires at 2033-11-11T22:13:20Z"),
      0u);
  std::string admin = text("admin.crt");
  ASSERT_TRUE(renew_certificates(config_, layout_, now));
  EXPECT_EQ(text("admin.crt"), admin) << "it can't outlive its CA";
  remove("ca.crt");
  ASSERT_TRUE(prepare_certificates(config_, layout_, now));
  EXPECT_EQ(note_on_certificates(layout_, now), "");
  EXPECT_TRUE(pki::is_signed_by(admin, text("ca.crt")));
  EXPECT_EQ(years_left("admin.crt", now), 10);
}

TEST_F(Certificates, FromAClockThatWasAheadBecomeValid) {
  int64_t now = kStart - kYear / 2, end = pki::end_of(text("ca.crt"));
  std::string first_ca = text("ca.crt"), kubeconfig = *read_file(layout_.kubeconfig());
  EXPECT_TRUE(note_on_certificates(layout_, now).starts_with("pki/ca.crt isn't valid before"));
  ASSERT_TRUE(renew_certificates(config_, layout_, now));
  for (const char* name : {"ca.crt", "gateway.crt", "admin.crt", "node.crt"}) {
    EXPECT_LE(pki::start_of(text(name)), now) << name;
    EXPECT_TRUE(pki::is_signed_by(text(name), first_ca)) << name;
  }
  EXPECT_LE(pki::start_of(text("front-proxy-ca.crt")), now);
  EXPECT_LE(pki::start_of(text("front-proxy.crt")), now);
  EXPECT_EQ(pki::end_of(text("ca.crt")), end) << "the present clock may be the wrong one";
  EXPECT_NE(*read_file(layout_.kubeconfig()), kubeconfig);
  EXPECT_EQ(note_on_certificates(layout_, now), "");
}

TEST_F(Certificates, StayValidAfterAStartWithAClockFarBehind) {
  ASSERT_TRUE(prepare_certificates(config_, layout_, kStart - 20 * kYear));
  for (const char* name :
       {"ca.crt", "gateway.crt", "admin.crt", "node.crt", "front-proxy-ca.crt", "front-proxy.crt"})
    EXPECT_GE(years_left(name, kStart), 2) << name;
}

TEST_F(Certificates, ANewCaReplacesAllCertificates) {
  remove("ca.crt"), remove("ca.key");
  ASSERT_TRUE(prepare_certificates(config_, layout_, kStart));
  EXPECT_TRUE(belongs_to_ca("gateway.crt"));
  EXPECT_TRUE(belongs_to_ca("admin.crt"));
}

TEST_F(Certificates, TheKeyOfTheCaMayBeElsewhere) {
  std::string gateway = text("gateway.crt");
  remove("ca.key");
  ASSERT_TRUE(prepare_certificates(config_, layout_, kStart + 3 * kYear));
  EXPECT_EQ(text("gateway.crt"), gateway);
  EXPECT_EQ(note_on_certificates(layout_, kStart), "");
  EXPECT_EQ(
      note_on_certificates(layout_, kStart + 2 * kYear + 1)
          .find("the API's certificate expired at 2025-11-13T22:13:20Z; to renew it, put back"),
      0u);
  remove("gateway.crt");
  Status s = prepare_certificates(config_, layout_, kStart);
  ASSERT_FALSE(s);
  EXPECT_NE(s.error().message.find("ca.key is needed to create "), std::string::npos);
}

TEST_F(Certificates, ThoseOfOtherAuthoritiesStay) {
  auto other = pki::make_authority("company", kStart);
  ASSERT_TRUE(other);
  auto own = pki::issue(
      *other, {.common_name = "api",
               .dns_names = {"localhost", "*.default", "kubernetes", "kubernetes.default",
                             "kubernetes.default.svc", "kubernetes.default.svc.cluster.local"},
               .ip_addresses = {"127.0.0.1", "192.0.2.7", "10.96.0.1"},
               .server = true,
               .now_unix_seconds = kStart,
               .days = 90});
  ASSERT_TRUE(own);
  ASSERT_TRUE(write_file(layout_.pki("gateway.crt"), own->certificate_pem));
  ASSERT_TRUE(renew_certificates(config_, layout_, kStart));
  EXPECT_EQ(text("gateway.crt"), own->certificate_pem);
}

}  // namespace
}  // namespace kubus::machine
