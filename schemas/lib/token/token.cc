#include "schemas/lib/token/token.h"

#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ecdsa.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include <algorithm>
#include <boost/json.hpp>

#include "schemas/lib/codec/scalars.h"

namespace kubus::token {
namespace {

namespace json = boost::json;

constexpr int64_t kPatience = 60;
constexpr int kP256Bytes = 32;  // of a number of the curve

using Key = std::shared_ptr<EVP_PKEY>;
using Context = std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)>;

std::string encoded(std::string_view bytes) {
  return codec::base64url(as_bytes(bytes));
}

std::optional<std::string> decoded(std::string_view text) {
  auto bytes = codec::from_base64url(text);
  if (!bytes) return std::nullopt;
  return std::string(bytes->begin(), bytes->end());
}

bool is_p256(const EVP_PKEY* key) {
  return EVP_PKEY_base_id(key) == EVP_PKEY_EC && EVP_PKEY_bits(key) == 8 * kP256Bytes;
}

std::string_view algorithm_of(const EVP_PKEY* key) {
  return is_p256(key) ? "ES256" : "RS256";
}

Result<Key> parse_key(std::string_view pem, bool secret) {
  auto read = [&](auto* function) {
    std::unique_ptr<BIO, decltype(&BIO_free)> bio(
        BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), &BIO_free);
    return function(bio.get(), nullptr, nullptr, nullptr);
  };
  EVP_PKEY* key = read(&PEM_read_bio_PrivateKey);
  if (!key && !secret) key = read(&PEM_read_bio_PUBKEY);
  ERR_clear_error();
  Key out(key, &EVP_PKEY_free);
  if (key && (EVP_PKEY_base_id(key) == EVP_PKEY_RSA || is_p256(key))) return out;
  return Error(Code::kBadRequest, "the key for tokens is not an RSA or P-256 key in PEM format");
}

std::string id_of(EVP_PKEY* key) {
  unsigned char* der = nullptr;
  int size = i2d_PUBKEY(key, &der);
  if (size <= 0) return "";
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned length = 0;
  EVP_Digest(der, static_cast<size_t>(size), digest, &length, EVP_sha256(), nullptr);
  OPENSSL_free(der);
  return encoded({reinterpret_cast<char*>(digest), length});
}

// A number of the key as big-endian bytes in base64: as many as it needs, but at least `bytes`.
std::string number_in(const EVP_PKEY* key, const char* name, int bytes = 0) {
  BIGNUM* found = nullptr;
  if (EVP_PKEY_get_bn_param(key, name, &found) != 1) return "";
  std::unique_ptr<BIGNUM, decltype(&BN_free)> number(found, &BN_free);
  std::string out(static_cast<size_t>(std::max(bytes, BN_num_bytes(number.get()))), '\0');
  BN_bn2binpad(number.get(), reinterpret_cast<unsigned char*>(out.data()),
               static_cast<int>(out.size()));
  return encoded(out);
}

// OpenSSL wraps the two numbers of an ECDSA signature in ASN.1; tokens have them side by side.
std::string plain_signature(const std::string& wrapped) {
  const auto* at = reinterpret_cast<const unsigned char*>(wrapped.data());
  std::unique_ptr<ECDSA_SIG, decltype(&ECDSA_SIG_free)> numbers(
      d2i_ECDSA_SIG(nullptr, &at, static_cast<long>(wrapped.size())), &ECDSA_SIG_free);
  std::string out(size_t{2} * kP256Bytes, '\0');
  auto* to = reinterpret_cast<unsigned char*>(out.data());
  BN_bn2binpad(ECDSA_SIG_get0_r(numbers.get()), to, kP256Bytes);
  BN_bn2binpad(ECDSA_SIG_get0_s(numbers.get()), to + kP256Bytes, kP256Bytes);
  return out;
}

// Returns "" if the length is wrong.
std::string wrapped_signature(std::string_view plain) {
  if (plain.size() != size_t{2} * kP256Bytes) return "";
  const auto* from = reinterpret_cast<const unsigned char*>(plain.data());
  std::unique_ptr<ECDSA_SIG, decltype(&ECDSA_SIG_free)> numbers(ECDSA_SIG_new(), &ECDSA_SIG_free);
  ECDSA_SIG_set0(numbers.get(), BN_bin2bn(from, kP256Bytes, nullptr),
                 BN_bin2bn(from + kP256Bytes, kP256Bytes, nullptr));
  unsigned char* der = nullptr;
  int size = i2d_ECDSA_SIG(numbers.get(), &der);
  std::string out(reinterpret_cast<char*>(der), static_cast<size_t>(std::max(size, 0)));
  OPENSSL_free(der);
  return out;
}

Error refused(const std::string& why) {
  return Error(Code::kUnauthorized, "the bearer token " + why);
}

std::optional<json::object> object_in(std::string_view text) {
  auto bytes = decoded(text);
  if (!bytes) return std::nullopt;
  boost::system::error_code code;
  json::value v = json::parse(*bytes, code);
  if (code || !v.is_object()) return std::nullopt;
  return std::move(v.as_object());
}

std::optional<int64_t> time_in(const json::object& claims, std::string_view name) {
  const json::value* v = claims.if_contains(name);
  if (v && v->is_int64()) return v->as_int64();
  return std::nullopt;
}

bool signed_by(EVP_PKEY* key, std::string_view text, std::string signature) {
  if (is_p256(key)) signature = wrapped_signature(signature);
  Context context(EVP_MD_CTX_new(), &EVP_MD_CTX_free);
  bool good =
      EVP_DigestVerifyInit(context.get(), nullptr, EVP_sha256(), nullptr, key) == 1 &&
      EVP_DigestVerify(context.get(), reinterpret_cast<const unsigned char*>(signature.data()),
                       signature.size(), reinterpret_cast<const unsigned char*>(text.data()),
                       text.size()) == 1;
  ERR_clear_error();
  return good;
}

// Returns the first key with that algorithm that has signed the token, which has three parts.
std::optional<size_t> signer_of(const std::vector<Key>& keys, std::string_view token,
                                std::string_view algorithm) {
  size_t end = token.rfind('.');
  auto signature = decoded(token.substr(end + 1));
  for (size_t i = 0; signature && i < keys.size(); ++i) {
    if (algorithm_of(keys[i].get()) == algorithm &&
        signed_by(keys[i].get(), token.substr(0, end), *signature))
      return i;
  }
  return std::nullopt;
}

// Returns "" if the text isn't a token.
std::string algorithm_in(std::string_view token) {
  size_t first = token.find('.');
  if (token.size() > kMaxTokenBytes || first == token.rfind('.')) return "";
  auto header = object_in(token.substr(0, first));
  const json::value* named = header ? header->if_contains("alg") : nullptr;
  return named && named->is_string() ? std::string(named->get_string()) : "";
}

json::object web_key_of(EVP_PKEY* key) {
  if (is_p256(key)) {
    return {{"use", "sig"},
            {"kty", "EC"},
            {"kid", id_of(key)},
            {"alg", "ES256"},
            {"crv", "P-256"},
            {"x", number_in(key, OSSL_PKEY_PARAM_EC_PUB_X, kP256Bytes)},
            {"y", number_in(key, OSSL_PKEY_PARAM_EC_PUB_Y, kP256Bytes)}};
  }
  return {{"use", "sig"},
          {"kty", "RSA"},
          {"kid", id_of(key)},
          {"alg", "RS256"},
          {"n", number_in(key, OSSL_PKEY_PARAM_RSA_N)},
          {"e", number_in(key, OSSL_PKEY_PARAM_RSA_E)}};
}

}  // namespace

Result<Signer> Signer::from_pem(std::string_view pem) {
  auto key = parse_key(pem, true);
  if (!key) return key.error();
  Signer out;
  out.key_ = *key;
  json::object header{
      {"alg", algorithm_of(key->get())}, {"kid", id_of(key->get())}, {"typ", "JWT"}};
  out.header_ = encoded(json::serialize(header)) + ".";
  return out;
}

Result<std::string> Signer::sign(const json::object& claims) const {
  std::string text = header_ + encoded(json::serialize(claims));
  Context context(EVP_MD_CTX_new(), &EVP_MD_CTX_free);
  const auto* data = reinterpret_cast<const unsigned char*>(text.data());
  auto size = static_cast<size_t>(EVP_PKEY_get_size(key_.get()));
  std::string signature(size, '\0');
  bool good = EVP_DigestSignInit(context.get(), nullptr, EVP_sha256(), nullptr, key_.get()) == 1;
  // Without this flag, OpenSSL signs with a copy of the context.
  EVP_MD_CTX_set_flags(context.get(), EVP_MD_CTX_FLAG_FINALISE);
  auto* to = reinterpret_cast<unsigned char*>(signature.data());
  if (!good || EVP_DigestSign(context.get(), to, &size, data, text.size()) != 1) {
    ERR_clear_error();
    return Error(Code::kInternal, "the token could not be signed");
  }
  signature.resize(size);
  if (is_p256(key_.get())) signature = plain_signature(signature);
  return text + "." + encoded(signature);
}

Result<Verifier> Verifier::from_pem(std::string_view pem) {
  auto key = parse_key(pem, false);
  if (!key) return key.error();
  Verifier out;
  out.keys_.push_back(*key);
  constexpr std::string_view kPublic = "-----BEGIN PUBLIC KEY-----";
  for (size_t at = pem.find(kPublic); at != pem.npos; at = pem.find(kPublic, at + 1)) {
    auto further = parse_key(pem.substr(at), false);
    if (!further) return further.error();
    if (EVP_PKEY_eq(further->get(), key->get()) != 1) out.keys_.push_back(*further);
  }
  ERR_clear_error();
  return out;
}

Result<json::object> Verifier::verify(std::string_view token, int64_t now) const {
  size_t first = token.find('.'), second = token.rfind('.');
  std::string algorithm = algorithm_in(token);
  auto fits = [&](const Key& key) { return algorithm_of(key.get()) == algorithm; };
  if (std::ranges::none_of(keys_, fits)) return refused("is not a token of a service account");
  if (!signer_of(keys_, token, algorithm)) return refused("was not signed by this cluster");
  auto claims = object_in(token.substr(first + 1, second - first - 1));
  if (!claims) return refused("is malformed");
  auto ends = time_in(*claims, "exp"), begins = time_in(*claims, "nbf");
  if (!ends || *ends <= now) return refused("has expired");
  if (begins && *begins > now + kPatience) return refused("is not valid yet");
  return *std::move(claims);
}

bool Verifier::is_of_retired_key(std::string_view token) const {
  return keys_.size() > 1 && signer_of(keys_, token, algorithm_in(token)).value_or(0) > 0;
}

json::array Verifier::web_keys() const {
  json::array out;
  for (const Key& key : keys_) out.push_back(web_key_of(key.get()));
  return out;
}

}  // namespace kubus::token
