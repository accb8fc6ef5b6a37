// A provider's RSA key, for tests.
#pragma once

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>

#include <boost/json.hpp>
#include <memory>
#include <string>
#include <utility>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::oidc {

class TestKey {
 public:
  explicit TestKey(std::string id, unsigned bits = 2048)
      : id_(std::move(id)), key_(EVP_RSA_gen(bits), EVP_PKEY_free) {}

  boost::json::object web_key() const {
    return {{"kty", "RSA"},
            {"kid", id_},
            {"n", number(OSSL_PKEY_PARAM_RSA_N)},
            {"e", number(OSSL_PKEY_PARAM_RSA_E)}};
  }

  // Signs with RS256, whatever `header` says.
  std::string sign(const boost::json::value& claims, boost::json::object header = {}) const {
    header.emplace("alg", "RS256");
    header.emplace("kid", id_);
    std::string text = codec::base64url(as_bytes(boost::json::serialize(header))) + "." +
                       codec::base64url(as_bytes(boost::json::serialize(claims)));
    Buffer signature(static_cast<size_t>(EVP_PKEY_get_size(key_.get())));
    size_t size = signature.size();
    std::shared_ptr<EVP_MD_CTX> context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
    EVP_DigestSignInit(context.get(), nullptr, EVP_sha256(), nullptr, key_.get());
    EVP_DigestSign(context.get(), signature.data(), &size, as_bytes(text).data(), text.size());
    return text + "." + codec::base64url(signature);
  }

 private:
  std::string number(const char* name) const {
    BIGNUM* value = nullptr;
    EVP_PKEY_get_bn_param(key_.get(), name, &value);
    Buffer bytes(static_cast<size_t>(BN_num_bytes(value)));
    BN_bn2bin(value, bytes.data());
    BN_free(value);
    return codec::base64url(bytes);
  }

  std::string id_;
  std::shared_ptr<EVP_PKEY> key_;
};

}  // namespace kubus::oidc
