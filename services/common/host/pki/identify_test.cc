#include "services/common/host/pki/identify.h"

#include <gtest/gtest.h>
#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include <memory>

#include "schemas/lib/base/hex.h"
#include "services/common/host/pki/pki.h"

namespace kubus::pki {
namespace {

constexpr int64_t kIssued = 1'700'000'000;

struct Identify : testing::Test {
  using Parsed = std::unique_ptr<X509, void (*)(X509*)>;

  static Parsed parse(const std::string& pem) {
    BIO* text = BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size()));
    Parsed out(PEM_read_bio_X509(text, nullptr, nullptr, nullptr), X509_free);
    BIO_free(text);
    return out;
  }
  // Replaces the signature (r, s) with (r, n - s).
  static void flip(X509* certificate) {
    const ASN1_BIT_STRING* bits = nullptr;
    X509_get0_signature(&bits, nullptr, certificate);
    const unsigned char* at = ASN1_STRING_get0_data(bits);
    ECDSA_SIG* signature = d2i_ECDSA_SIG(nullptr, &at, ASN1_STRING_length(bits));
    EC_GROUP* curve = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
    BIGNUM* s = BN_new();
    BN_sub(s, EC_GROUP_get0_order(curve), ECDSA_SIG_get0_s(signature));
    ECDSA_SIG_set0(signature, BN_dup(ECDSA_SIG_get0_r(signature)), s);
    unsigned char* der = nullptr;
    int size = i2d_ECDSA_SIG(signature, &der);
    ASN1_BIT_STRING_set(const_cast<ASN1_BIT_STRING*>(bits), der, size);
    OPENSSL_free(der);
    EC_GROUP_free(curve);
    ECDSA_SIG_free(signature);
  }
  std::string issued(int64_t after = 0) {
    return issue(ca, {.common_name = "ann", .now_unix_seconds = kIssued, .issued_after = after})
        ->certificate_pem;
  }

  KeyPair ca = *make_authority("test", kIssued);
};

TEST_F(Identify, KnowsBothFormsOfASignature) {
  for (int i = 0; i < 50; ++i) {  // the numbers have different lengths
    Parsed certificate = parse(issued());
    unsigned char digest[32];
    X509_digest(certificate.get(), EVP_sha256(), digest, nullptr);
    token::Certificate first = identify(certificate.get()).value();
    EXPECT_EQ(first.fingerprint, to_hex(digest));
    flip(certificate.get());
    ASSERT_EQ(X509_verify(certificate.get(), X509_get0_pubkey(parse(ca.certificate_pem).get())), 1);
    token::Certificate second = identify(certificate.get()).value();
    EXPECT_NE(second.fingerprint, first.fingerprint);
    EXPECT_EQ(second.twin, first.fingerprint);
    EXPECT_EQ(second.fingerprint, first.twin);
    EXPECT_EQ(second.key_digest, first.key_digest);
  }
}

TEST_F(Identify, IgnoresALongerEncodingOfTheLength) {
  std::string pem = issued();
  unsigned char* der = nullptr;
  int size = i2d_X509(parse(pem).get(), &der);
  Buffer longer(der, der + size);
  OPENSSL_free(der);
  ASSERT_EQ(longer[1], 0x82);
  longer[1] = 0x83;
  longer.insert(longer.begin() + 2, 0);
  const unsigned char* at = longer.data();
  Parsed certificate(d2i_X509(nullptr, &at, static_cast<long>(longer.size())), X509_free);
  ASSERT_TRUE(certificate);
  EXPECT_EQ(identify(certificate.get())->fingerprint, identify(pem)->fingerprint);
}

TEST_F(Identify, ReadsTheTimeOfIssue) {
  EXPECT_EQ(identify(issued())->user, "ann");
  EXPECT_EQ(identify(issued())->issued, kIssued);
  EXPECT_EQ(identify(issued(kIssued + 9))->issued, kIssued + 10);
  Parsed earlier = parse(issued());
  ASN1_INTEGER_set(X509_get_serialNumber(earlier.get()), 7);
  EXPECT_EQ(identify(earlier.get())->issued, kIssued - 3600) << "the start of its validity";
  EXPECT_FALSE(identify(std::string("no certificate")));
}

}  // namespace
}  // namespace kubus::pki
