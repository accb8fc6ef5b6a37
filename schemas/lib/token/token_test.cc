#include "schemas/lib/token/token.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/pem.h>

#include <boost/json.hpp>

#include "schemas/lib/codec/scalars.h"

namespace kubus::token {
namespace {

namespace json = boost::json;
using testing::HasSubstr;

std::string key_pem(EVP_PKEY* key) {
  BIO* bio = BIO_new(BIO_s_mem());
  PEM_write_bio_PKCS8PrivateKey(bio, key, nullptr, nullptr, 0, nullptr, nullptr);
  char* data = nullptr;
  long size = BIO_get_mem_data(bio, &data);
  std::string out(data, static_cast<size_t>(size));
  BIO_free(bio);
  EVP_PKEY_free(key);
  return out;
}

const std::string& key() {
  static const std::string kKey = key_pem(EVP_RSA_gen(2048));
  return kKey;
}

std::string signed_token(const json::object& claims) {
  return *Signer::from_pem(key())->sign(claims);
}

constexpr int64_t kNow = 1'790'000'000;

TEST(Token, AP256KeySignsFasterAndShorter) {
  std::string pem = key_pem(EVP_EC_gen("P-256"));
  Verifier v = *Verifier::from_pem(pem);
  json::object web_key = v.web_keys().at(0).as_object();
  for (int i = 0; i < 50; ++i) {  // one signature in 128 has a number with a leading zero
    std::string t = *Signer::from_pem(pem)->sign({{"exp", kNow + 1}, {"i", i}});
    auto claims = v.verify(t, kNow);
    ASSERT_TRUE(claims) << claims.error().message;
    EXPECT_EQ(codec::from_base64url(t.substr(t.rfind('.') + 1))->size(), 64u);
    EXPECT_FALSE(Verifier::from_pem(key())->verify(t, kNow));
    t.back() = t.back() == 'A' ? 'Q' : 'A';
    EXPECT_FALSE(v.verify(t, kNow));
    EXPECT_FALSE(v.verify(t.substr(0, t.size() - 4), kNow));
  }
  EXPECT_EQ(web_key.at("alg"), "ES256");
  EXPECT_EQ(codec::from_base64url(web_key.at("x").as_string())->size(), 32u);
  EXPECT_EQ(codec::from_base64url(web_key.at("y").as_string())->size(), 32u);
}

TEST(Token, WhatWasSignedIsReadBack) {
  auto claims = Verifier::from_pem(key())->verify(
      signed_token({{"sub", "system:serviceaccount:a:b"}, {"exp", kNow + 1}, {"nbf", kNow}}), kNow);
  ASSERT_TRUE(claims) << claims.error().message;
  EXPECT_EQ(claims->at("sub"), "system:serviceaccount:a:b");
}

TEST(Token, ItsTimeEnds) {
  Verifier v = *Verifier::from_pem(key());
  std::string t = signed_token({{"exp", kNow}});
  EXPECT_TRUE(v.verify(t, kNow - 1));
  EXPECT_THAT(v.verify(t, kNow).error().message, HasSubstr("expired"));
  EXPECT_FALSE(v.verify(signed_token({{"sub", "no end"}}), kNow));
  EXPECT_THAT(
      v.verify(signed_token({{"exp", kNow + 900}, {"nbf", kNow + 61}}), kNow).error().message,
      HasSubstr("not valid yet"));
  EXPECT_TRUE(v.verify(signed_token({{"exp", kNow + 900}, {"nbf", kNow + 60}}), kNow));
}

TEST(Token, WhatWasChangedOrSignedByAnotherIsRefused) {
  Verifier v = *Verifier::from_pem(key());
  std::string t = signed_token({{"exp", kNow + 1}});
  for (size_t at : {size_t{0}, t.find('.') + 1, t.rfind('.') + 1, t.rfind('.') + 100}) {
    std::string changed = t;
    changed[at] = changed[at] == 'A' ? 'B' : 'A';
    EXPECT_FALSE(v.verify(changed, kNow)) << at;
  }
  Signer other = *Signer::from_pem(key_pem(EVP_RSA_gen(2048)));
  auto refused = v.verify(*other.sign({{"exp", kNow + 1}}), kNow);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Code::kUnauthorized);
}

// The public key that a program outside makes of a JSON Web Key, in PEM.
std::string pem_of(const json::object& key) {
  auto number = [&](const char* name) {
    Buffer bytes = *codec::from_base64url(key.at(name).as_string());
    return BN_bin2bn(bytes.data(), static_cast<int>(bytes.size()), nullptr);
  };
  BIGNUM *n = number("n"), *e = number("e");
  OSSL_PARAM_BLD* builder = OSSL_PARAM_BLD_new();
  OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, n);
  OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, e);
  OSSL_PARAM* parameters = OSSL_PARAM_BLD_to_param(builder);
  EVP_PKEY_CTX* context = EVP_PKEY_CTX_new_from_name(nullptr, "RSA", nullptr);
  EVP_PKEY* made = nullptr;
  EVP_PKEY_fromdata_init(context);
  EVP_PKEY_fromdata(context, &made, EVP_PKEY_PUBLIC_KEY, parameters);
  BIO* bio = BIO_new(BIO_s_mem());
  PEM_write_bio_PUBKEY(bio, made);
  char* data = nullptr;
  long size = BIO_get_mem_data(bio, &data);
  std::string out(data, static_cast<size_t>(size));
  BIO_free(bio);
  EVP_PKEY_free(made);
  EVP_PKEY_CTX_free(context);
  OSSL_PARAM_free(parameters);
  OSSL_PARAM_BLD_free(builder);
  BN_free(n);
  BN_free(e);
  return out;
}

TEST(Token, TheWebKeyVerifiesTokensElsewhere) {
  json::object web_key = Verifier::from_pem(key())->web_keys().at(0).as_object();
  std::string t = signed_token({{"exp", kNow + 1}});
  EXPECT_TRUE(Verifier::from_pem(pem_of(web_key))->verify(t, kNow));
  Buffer header = *codec::from_base64url(t.substr(0, t.find('.')));
  EXPECT_EQ(json::parse(as_text(header)).at("kid"), web_key.at("kid"));
}

TEST(Token, OtherAlgorithmsAreRefused) {
  Verifier v = *Verifier::from_pem(key());
  // {"alg":"none"} and {"alg":"HS256"}
  EXPECT_FALSE(v.verify("eyJhbGciOiJub25lIn0.eyJleHAiOjk5OTk5OTk5OTl9.", kNow));
  EXPECT_FALSE(v.verify("eyJhbGciOiJIUzI1NiJ9.eyJleHAiOjk5OTk5OTk5OTl9.AAAA", kNow));
}

TEST(Token, RubbishIsRefused) {
  Verifier v = *Verifier::from_pem(key());
  for (const char* t : {"", ".", "..", "a.b", "a.b.c", "\xff.\xff.\xff", "....", "=.=.="})
    EXPECT_FALSE(v.verify(t, kNow)) << t;
  EXPECT_FALSE(v.verify(std::string(1 << 20, 'a') + ".a.a", kNow));
}

TEST(Token, OtherKeysAreRefused) {
  EXPECT_FALSE(Signer::from_pem("rubbish"));
  EXPECT_FALSE(Verifier::from_pem(""));
  EXPECT_FALSE(Signer::from_pem(key_pem(EVP_EC_gen("P-384"))));
}

}  // namespace
}  // namespace kubus::token
