#include "services/common/host/pki/chains.h"

#include <gtest/gtest.h>
#include <openssl/x509v3.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace kubus::pki {
namespace {

using ChainExtensions = std::map<std::string, std::string>;

struct ChainMember {
  std::shared_ptr<EVP_PKEY> key{EVP_EC_gen("P-256"), EVP_PKEY_free};
  std::shared_ptr<X509> certificate{X509_new(), X509_free};
};

// The parameter is the common name of all certificates. None of them has key identifiers.
struct ChainsOfOneName : testing::TestWithParam<const char*> {
  static constexpr long kHour = 3600;

  // Without an issuer, it is self-signed.
  static ChainMember sign(const ChainMember* issuer, const ChainExtensions& extensions,
                          long ends_in, const std::string& name = GetParam()) {
    ChainMember out;
    if (issuer == nullptr) issuer = &out;
    X509* c = out.certificate.get();
    X509_set_version(c, X509_VERSION_3);
    X509_set_pubkey(c, out.key.get());
    X509_gmtime_adj(X509_getm_notBefore(c), -2 * kHour);
    X509_gmtime_adj(X509_getm_notAfter(c), ends_in);
    if (!name.empty()) {
      X509_NAME_add_entry_by_txt(X509_get_subject_name(c), "CN", MBSTRING_ASC,
                                 reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0);
    }
    X509_set_issuer_name(c, X509_get_subject_name(issuer->certificate.get()));
    for (const auto& [key, value] : extensions) {
      X509_EXTENSION* extension = X509V3_EXT_nconf(nullptr, nullptr, key.c_str(), value.c_str());
      EXPECT_EQ(X509_add_ext(c, extension, -1), 1) << key;
      X509_EXTENSION_free(extension);
    }
    EXPECT_GT(X509_sign(c, issuer->key.get(), EVP_sha256()), 0);
    out.certificate.reset(X509_dup(c), X509_free);
    return out;
  }
  static ChainMember authority(const ChainMember* issuer, ChainExtensions extensions = {},
                               long ends_in = kHour, const std::string& name = GetParam()) {
    extensions.emplace("basicConstraints", "critical,CA:TRUE");
    return sign(issuer, extensions, ends_in, name);
  }
  static ChainMember server(const ChainMember* issuer, ChainExtensions extensions = {},
                            long ends_in = kHour, const std::string& name = GetParam()) {
    extensions.emplace("basicConstraints", "critical,CA:FALSE");
    extensions.emplace("subjectAltName", "DNS:hook.shop.svc");
    return sign(issuer, extensions, ends_in, name);
  }

  // Verifies as a TLS client does. Returns OpenSSL's error.
  int verify(const std::vector<ChainMember>& sent, const std::vector<ChainMember>& bundle) const {
    X509_STORE* store = X509_STORE_new();
    for (const ChainMember& m : bundle) X509_STORE_add_cert(store, m.certificate.get());
    STACK_OF(X509)* chain = sk_X509_new_null();
    for (const ChainMember& m : sent) sk_X509_push(chain, m.certificate.get());
    X509_STORE_CTX* context = X509_STORE_CTX_new();
    X509_STORE_CTX_init(context, store, sent[0].certificate.get(), chain);
    X509_STORE_CTX_set_default(context, "ssl_server");
    X509_VERIFY_PARAM_set1_host(X509_STORE_CTX_get0_param(context), "hook.shop.svc", 0);
    X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(context), security_level);
    if (callback != nullptr) X509_STORE_CTX_set_verify_cb(context, callback);
    int valid = verify_with_bundle(context, nullptr), error = X509_STORE_CTX_get_error(context);
    EXPECT_EQ(valid == 1, error == X509_V_OK) << error;
    X509_STORE_CTX_free(context);
    sk_X509_free(chain);
    X509_STORE_free(store);
    return error;
  }

  ChainMember root = authority(nullptr), other = authority(nullptr);
  X509_STORE_CTX_verify_cb callback = nullptr;
  int security_level = 2;
};

INSTANTIATE_TEST_SUITE_P(Subjects, ChainsOfOneName, testing::Values("hook", ""));

TEST_P(ChainsOfOneName, AreFoundByTheirSignatures) {
  ChainMember middle = authority(&root), leaf = server(&middle), alone = server(nullptr);
  EXPECT_EQ(verify({server(&root)}, {root}), X509_V_OK);
  EXPECT_EQ(verify({server(&root), root}, {other, root}), X509_V_OK);
  EXPECT_EQ(verify({server(&root, {}, kHour, "leaf")}, {other, root}), X509_V_OK);
  EXPECT_EQ(verify({server(&root, {}, kHour, "leaf")}, {root, other}), X509_V_OK);
  EXPECT_EQ(verify({leaf, other, middle}, {root}), X509_V_OK);
  EXPECT_EQ(verify({leaf}, {middle}), X509_V_OK);
  EXPECT_EQ(verify({leaf}, {root, leaf}), X509_V_OK);
  EXPECT_EQ(verify({alone}, {alone}), X509_V_OK);
}

TEST_P(ChainsOfOneName, MayAllowAnyUsage) {
  ChainExtensions any = {{"extendedKeyUsage", "anyExtendedKeyUsage"}};
  ChainMember middle = authority(&root, any, kHour, "middle"), alone = server(nullptr, any);
  EXPECT_EQ(verify({server(&middle, any), middle}, {root}), X509_V_OK);
  EXPECT_EQ(verify({alone}, {alone}), X509_V_OK);
  EXPECT_NE(verify({alone}, {root}), X509_V_OK);
}

TEST_P(ChainsOfOneName, NeedASignatureOfTheBundle) {
  ChainMember middle = authority(&other);
  EXPECT_NE(verify({server(nullptr)}, {root}), X509_V_OK);
  EXPECT_NE(verify({server(&other)}, {root}), X509_V_OK);
  EXPECT_NE(verify({server(&other), other, root}, {root}), X509_V_OK);
  EXPECT_NE(verify({server(&middle), middle, root}, {root}), X509_V_OK);
  EXPECT_NE(verify({server(&other), authority(&root)}, {root}), X509_V_OK);
  EXPECT_NE(verify({server(&other, {}, kHour, "leaf")}, {root}), X509_V_OK);
  EXPECT_NE(verify({server(&root)}, {server(&root)}), X509_V_OK);
}

TEST_P(ChainsOfOneName, NeedAValidServerCertificate) {
  EXPECT_EQ(verify({server(&root, {}, -kHour)}, {root}), X509_V_ERR_CERT_HAS_EXPIRED);
  EXPECT_EQ(verify({server(&root, {{"subjectAltName", "DNS:other.shop.svc"}})}, {root}),
            X509_V_ERR_HOSTNAME_MISMATCH);
  EXPECT_EQ(verify({server(&root, {{"extendedKeyUsage", "clientAuth"}})}, {root}),
            X509_V_ERR_INVALID_PURPOSE);
  EXPECT_EQ(verify({server(&root, {{"1.2.3.4", "critical,DER:05:00"}})}, {root}),
            X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION);
  security_level = 4;
  EXPECT_EQ(verify({server(&root)}, {root}), X509_V_ERR_EE_KEY_TOO_SMALL);
}

TEST_P(ChainsOfOneName, NeedValidAuthorities) {
  for (const ChainMember& bad :
       {server(&root), sign(&root, {}, kHour), authority(&root, {}, -kHour),
        authority(&root, {{"keyUsage", "critical,digitalSignature"}}),
        authority(&root, {{"extendedKeyUsage", "clientAuth"}}),
        authority(&root, {{"nameConstraints", "critical,permitted;DNS:example.org"}})}) {
    EXPECT_NE(verify({server(&bad), bad}, {root}), X509_V_OK);
    EXPECT_NE(verify({server(&bad)}, {bad}), X509_V_OK);
  }
  ChainMember last = authority(nullptr, {{"basicConstraints", "critical,CA:TRUE,pathlen:0"}});
  ChainMember middle = authority(&last, {}, kHour, "middle");
  EXPECT_EQ(verify({server(&middle, {}, kHour, "middle"), middle}, {last}),
            X509_V_ERR_PATH_LENGTH_EXCEEDED);
}

TEST_P(ChainsOfOneName, NeedTheCallbacksApproval) {
  callback = [](int good, X509_STORE_CTX* c) -> int {
    return good != 0 && X509_STORE_CTX_get_error_depth(c) > 0;
  };
  EXPECT_NE(verify({server(&root)}, {root}), X509_V_OK);
  EXPECT_NE(verify({server(&root, {}, kHour, "leaf")}, {root}), X509_V_OK);
}

TEST_P(ChainsOfOneName, AreSearchedWithBoundedWork) {
  ChainMember middle = authority(&root);
  std::vector<ChainMember> sent(200, other);
  sent.front() = server(&middle);
  sent.back() = middle;
  EXPECT_NE(verify(sent, {root}), X509_V_OK);
}

}  // namespace
}  // namespace kubus::pki
