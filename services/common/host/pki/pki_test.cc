#include "services/common/host/pki/pki.h"

#include <gtest/gtest.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <fstream>
#include <memory>

#include "schemas/lib/base/testing/source_path.h"

namespace kubus::pki {
namespace {

constexpr int64_t kNow = 1'700'000'000;

std::shared_ptr<X509> certificate(const std::string& pem) {
  BIO* bio = BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size()));
  X509* c = PEM_read_bio_X509(bio, nullptr, nullptr, nullptr);
  BIO_free(bio);
  return {c, X509_free};
}

TEST(Pki, AnIssuedCertificateVerifiesAgainstItsAuthorityOnly) {
  auto a = make_authority("a", kNow);
  auto b = make_authority("b", kNow);
  ASSERT_TRUE(a && b);
  auto leaf = issue(
      *a, {.common_name = "admin", .organizations = {"system:masters"}, .now_unix_seconds = kNow});
  ASSERT_TRUE(leaf);
  auto cert = certificate(leaf->certificate_pem);
  EXPECT_EQ(X509_verify(cert.get(), X509_get0_pubkey(certificate(a->certificate_pem).get())), 1);
  EXPECT_EQ(X509_verify(cert.get(), X509_get0_pubkey(certificate(b->certificate_pem).get())), 0);
}

TEST(Pki, AnAuthorityIsRenewedWithItsKey) {
  constexpr int64_t kYear = 365 * 86400;
  auto old = make_authority("a", kNow);
  ASSERT_TRUE(old);
  auto leaf = issue(*old, {.common_name = "x", .now_unix_seconds = kNow + 9 * kYear});
  ASSERT_TRUE(leaf);
  EXPECT_EQ(end_of(leaf->certificate_pem), kNow + 10 * kYear) << "its authority's end";
  auto renewed = renew_authority("a", kNow + 9 * kYear, old->key_pem);
  ASSERT_TRUE(renewed);
  EXPECT_EQ(end_of(renewed->certificate_pem), kNow + 19 * kYear);
  EXPECT_TRUE(is_signed_by(leaf->certificate_pem, renewed->certificate_pem));
  auto other = make_authority("a", kNow);
  ASSERT_TRUE(other);
  EXPECT_FALSE(is_signed_by(leaf->certificate_pem, other->certificate_pem));
  EXPECT_TRUE(names_issuer(leaf->certificate_pem, other->certificate_pem));
  EXPECT_FALSE(names_issuer(leaf->certificate_pem, leaf->certificate_pem));
  EXPECT_EQ(end_of("nonsense"), 0);
}

TEST(Pki, AServerCertificateNamesItsHosts) {
  auto ca = make_authority("ca", kNow);
  ASSERT_TRUE(ca);
  auto leaf = issue(*ca, {.common_name = "gateway",
                          .dns_names = {"localhost"},
                          .ip_addresses = {"127.0.0.1"},
                          .server = true,
                          .now_unix_seconds = kNow});
  ASSERT_TRUE(leaf);
  auto cert = certificate(leaf->certificate_pem);
  EXPECT_EQ(X509_check_host(cert.get(), "localhost", 0, 0, nullptr), 1);
  EXPECT_EQ(X509_check_ip_asc(cert.get(), "127.0.0.1", 0), 1);
  EXPECT_EQ(X509_check_host(cert.get(), "elsewhere", 0, 0, nullptr), 0);
}

TEST(Pki, AMalformedAddressIsRefused) {
  auto ca = make_authority("ca", kNow);
  ASSERT_TRUE(ca);
  auto leaf = issue(*ca, {.common_name = "gateway",
                          .ip_addresses = {"not-an-address"},
                          .server = true,
                          .now_unix_seconds = kNow});
  EXPECT_FALSE(leaf.ok());
}

TEST(Pki, ACertificateCoversTheNamesThatItWasMadeFor) {
  auto ca = make_authority("ca", kNow);
  CertificateRequest request{.common_name = "gateway",
                             .dns_names = {"localhost", "kubernetes.default.svc"},
                             .ip_addresses = {"127.0.0.1", "192.0.2.7"},
                             .server = true,
                             .now_unix_seconds = kNow};
  std::string pem = issue(*ca, request)->certificate_pem;
  EXPECT_TRUE(covers(pem, request));
  request.ip_addresses.push_back("192.0.2.8");
  EXPECT_FALSE(covers(pem, request));
  request.ip_addresses = {};
  request.dns_names = {"kubernetes"};
  EXPECT_FALSE(covers(pem, request));
  EXPECT_FALSE(covers("rubbish", {}));
}

TEST(Pki, ASigningKeyIsAnRsaPair) {
  auto pair = make_signing_key();
  ASSERT_TRUE(pair);
  EXPECT_EQ(pair->certificate_pem.rfind("-----BEGIN PUBLIC KEY-----", 0), 0u);
  EXPECT_EQ(pair->key_pem.rfind("-----BEGIN PRIVATE KEY-----", 0), 0u);
}

TEST(Pki, AnUnreadableAuthorityIsAnError) {
  EXPECT_FALSE(issue({"garbage", "garbage"}, {.common_name = "x", .now_unix_seconds = kNow}).ok());
}

TEST(Pki, SignsRequestsWithTheirSubjectAndKeyWithinTheAuthoritysLife) {
  std::ifstream in(source_path("tests/kubernetes/oracle/data/request.pem"));
  std::string request(std::istreambuf_iterator<char>(in), {});
  auto read = read_request(request);
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(read->common_name, "jane");
  EXPECT_EQ(read->organizations, std::vector<std::string>{"dev"});
  auto ca = make_authority("a", kNow);
  ASSERT_TRUE(ca);
  SigningOptions options{"digitalSignature", "clientAuth", kNow, int64_t{20} * 365 * 86400};
  auto pem = sign_request(*ca, request, options);
  ASSERT_TRUE(pem) << pem.error().message;
  auto cert = certificate(*pem), authority = certificate(ca->certificate_pem);
  EXPECT_EQ(X509_verify(cert.get(), X509_get0_pubkey(authority.get())), 1);
  EXPECT_EQ(X509_check_purpose(cert.get(), X509_PURPOSE_SSL_CLIENT, 0), 1);
  EXPECT_EQ(ASN1_TIME_compare(X509_get0_notAfter(cert.get()), X509_get0_notAfter(authority.get())),
            0);
  EXPECT_FALSE(read_request("rubbish"));
  size_t middle = request.size() / 2;
  request[middle] = request[middle] == 'A' ? 'B' : 'A';
  EXPECT_FALSE(read_request(request)) << "its signature doesn't fit";
}

}  // namespace
}  // namespace kubus::pki
