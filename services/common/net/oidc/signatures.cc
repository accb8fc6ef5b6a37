#include "services/common/net/oidc/signatures.h"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ecdsa.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <boost/json/parse.hpp>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::oidc {
namespace {

namespace json = boost::json;

constexpr size_t kMaxKeys = 100;
constexpr int kMinRsaBits = 2048, kMaxRsaBits = 8192;

template <auto kFree>
struct Freeing {
  void operator()(auto* pointer) const { kFree(pointer); }
};
template <class T, auto kFree>
using Owned = std::unique_ptr<T, Freeing<kFree>>;

struct Algorithm {
  const char* name;
  const EVP_MD* (*digest)();
  int padding = 0;         // of RSA
  const char* curve = "";  // of ECDSA
  size_t number_bytes = 0;
};
constexpr Algorithm kAlgorithms[] = {
    {"RS256", EVP_sha256, RSA_PKCS1_PADDING},     {"RS384", EVP_sha384, RSA_PKCS1_PADDING},
    {"RS512", EVP_sha512, RSA_PKCS1_PADDING},     {"ES256", EVP_sha256, 0, "P-256", 32},
    {"ES384", EVP_sha384, 0, "P-384", 48},        {"ES512", EVP_sha512, 0, "P-521", 66},
    {"PS256", EVP_sha256, RSA_PKCS1_PSS_PADDING}, {"PS384", EVP_sha384, RSA_PKCS1_PSS_PADDING},
    {"PS512", EVP_sha512, RSA_PKCS1_PSS_PADDING}};

const Algorithm* find_algorithm(const char* Algorithm::*field, std::string_view value) {
  for (const Algorithm& algorithm : kAlgorithms) {
    if (!value.empty() && algorithm.*field == value) return &algorithm;
  }
  return nullptr;
}

// Some providers pad the numbers of their keys.
Buffer bytes_in(const json::value& key, std::string_view name) {
  return codec::from_base64url(trimmed(text_in(key, name), "=")).value_or(Buffer());
}

BIGNUM* number_of(ByteView bytes) {
  return BN_bin2bn(bytes.data(), static_cast<int>(bytes.size()), nullptr);
}

std::shared_ptr<EVP_PKEY> build_key(const char* type, OSSL_PARAM_BLD* builder) {
  Owned<OSSL_PARAM, OSSL_PARAM_free> parameters(OSSL_PARAM_BLD_to_param(builder));
  Owned<EVP_PKEY_CTX, EVP_PKEY_CTX_free> context(
      EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr));
  EVP_PKEY* key = nullptr;
  if (!parameters || !context || EVP_PKEY_fromdata_init(context.get()) != 1 ||
      EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY, parameters.get()) != 1)
    return nullptr;
  return {key, EVP_PKEY_free};
}

std::shared_ptr<EVP_PKEY> rsa_key(const json::value& from) {
  Owned<BIGNUM, BN_free> n(number_of(bytes_in(from, "n"))), e(number_of(bytes_in(from, "e")));
  // With the exponent 1, everybody could sign.
  if (!n || !e || BN_num_bits(n.get()) < kMinRsaBits || BN_num_bits(n.get()) > kMaxRsaBits ||
      BN_is_odd(e.get()) == 0 || BN_is_one(e.get()) != 0 || BN_num_bits(e.get()) > 64)
    return nullptr;
  Owned<OSSL_PARAM_BLD, OSSL_PARAM_BLD_free> builder(OSSL_PARAM_BLD_new());
  OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, n.get());
  OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, e.get());
  return build_key("RSA", builder.get());
}

// OpenSSL refuses a point that isn't on the curve.
std::shared_ptr<EVP_PKEY> curve_key(const json::value& from) {
  const Algorithm* algorithm = find_algorithm(&Algorithm::curve, text_in(from, "crv"));
  if (algorithm == nullptr) return nullptr;
  Buffer point(1, POINT_CONVERSION_UNCOMPRESSED);
  for (const char* name : {"x", "y"}) {
    Buffer number = bytes_in(from, name);
    if (number.size() > algorithm->number_bytes) return nullptr;
    point.resize(point.size() + algorithm->number_bytes - number.size());
    point.insert(point.end(), number.begin(), number.end());
  }
  Owned<OSSL_PARAM_BLD, OSSL_PARAM_BLD_free> builder(OSSL_PARAM_BLD_new());
  OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME, algorithm->curve, 0);
  OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(),
                                   point.size());
  return build_key("EC", builder.get());
}

// Tokens have the two numbers of ECDSA side by side; OpenSSL needs ASN.1. Empty: the wrong length.
Buffer asn1_signature(ByteView plain, size_t number_bytes) {
  if (plain.size() != 2 * number_bytes) return {};
  Owned<ECDSA_SIG, ECDSA_SIG_free> numbers(ECDSA_SIG_new());
  ECDSA_SIG_set0(numbers.get(), number_of(plain.first(number_bytes)),
                 number_of(plain.last(number_bytes)));
  Buffer out(static_cast<size_t>(std::max(i2d_ECDSA_SIG(numbers.get(), nullptr), 0)));
  unsigned char* to = out.data();
  if (!out.empty()) i2d_ECDSA_SIG(numbers.get(), &to);
  return out;
}

bool has_signed(EVP_PKEY* key, const Algorithm& algorithm, const SignedToken& token) {
  ByteView text = as_bytes(token.signed_text), signature = as_bytes(token.signature);
  Buffer wrapped;
  if (algorithm.padding == 0)
    signature = wrapped = asn1_signature(signature, algorithm.number_bytes);
  Owned<EVP_MD_CTX, EVP_MD_CTX_free> context(EVP_MD_CTX_new());
  EVP_PKEY_CTX* options = nullptr;
  bool good =
      !signature.empty() &&
      EVP_DigestVerifyInit(context.get(), &options, algorithm.digest(), nullptr, key) == 1 &&
      (algorithm.padding == 0 || EVP_PKEY_CTX_set_rsa_padding(options, algorithm.padding) > 0) &&
      EVP_DigestVerify(context.get(), signature.data(), signature.size(), text.data(),
                       text.size()) == 1;
  ERR_clear_error();
  return good;
}

// Returns null unless the part is an object.
json::value decode_part(std::string_view part) {
  auto bytes = codec::from_base64url(part);
  boost::system::error_code code;
  json::value out = bytes ? json::parse(as_text(*bytes), code) : json::value();
  if (!out.is_object()) out = nullptr;
  return out;
}

}  // namespace

const std::vector<std::string>& signing_algorithms() {
  static const std::vector<std::string> kNames = [] {
    std::vector<std::string> names;
    for (const Algorithm& algorithm : kAlgorithms) names.emplace_back(algorithm.name);
    return names;
  }();
  return kNames;
}

std::optional<SignedToken> parse_token(std::string_view text) {
  if (text.size() > kMaxIdTokenBytes || std::ranges::count(text, '.') != 2) return std::nullopt;
  size_t first = text.find('.'), second = text.rfind('.');
  auto signature = codec::from_base64url(text.substr(second + 1));
  SignedToken out;
  out.header = decode_part(text.substr(0, first));
  out.claims = decode_part(text.substr(first + 1, second - first - 1));
  if (!signature || out.header.is_null() || out.claims.is_null()) return std::nullopt;
  out.signed_text = text.substr(0, second);
  out.signature = as_text(*signature);
  return out;
}

KeySet::KeySet(const json::value& set) {
  for (const json::value& one : array_in(set, "keys")) {
    std::string_view type = text_in(one, "kty"), use = text_in(one, "use");
    if (keys_.size() == kMaxKeys || (!use.empty() && use != "sig")) continue;
    auto key = type == "RSA" ? rsa_key(one) : type == "EC" ? curve_key(one) : nullptr;
    if (!key) continue;
    keys_.push_back({string_in(one, "kid"), string_in(one, "alg"),
                     type == "EC" ? string_in(one, "crv") : "", std::move(key)});
  }
  ERR_clear_error();
}

bool KeySet::Key::suits(std::string_view wanted) const {
  const Algorithm* found = find_algorithm(&Algorithm::name, wanted);
  return found != nullptr && curve == found->curve && (algorithm.empty() || algorithm == wanted);
}

bool KeySet::supports(std::string_view algorithm) const {
  return std::ranges::any_of(keys_, [&](const Key& key) { return key.suits(algorithm); });
}

bool KeySet::verifies(const SignedToken& token) const {
  std::string_view name = text_in(token.header, "alg"), id = text_in(token.header, "kid");
  return std::ranges::any_of(keys_, [&](const Key& key) {
    return (id.empty() || id == key.id) && key.suits(name) &&
           has_signed(key.key.get(), *find_algorithm(&Algorithm::name, name), token);
  });
}

}  // namespace kubus::oidc
