// JSON web tokens: those of service accounts, made by the store and verified by gateways. Signed
// with ES256, which takes a twentieth of the time, or with RS256 if the key is an RSA key. Pure; no
// exception leaves.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"

struct evp_pkey_st;

namespace kubus::token {

constexpr size_t kMaxTokenBytes = 16 << 10;

// The issuer of all tokens, and their audience unless the request names another.
constexpr const char* kIssuer = "https://kubernetes.default.svc.cluster.local";

class Signer {
 public:
  // kBadRequest: no RSA or P-256 key in PEM.
  static Result<Signer> from_pem(std::string_view pem);
  Result<std::string> sign(const boost::json::object& claims) const;

 private:
  std::shared_ptr<evp_pkey_st> key_;
  std::string header_;  // encoded, with the dot that follows it
};

class Verifier {
 public:
  // Takes the public key, or the private one; during a rotation two, first the one that signs.
  // kBadRequest as above.
  static Result<Verifier> from_pem(std::string_view pem);
  // The claims of a token whose signature is good and whose time it is, with a minute's patience
  // for clocks that are ahead. kUnauthorized says what is wrong. Audience and issuer are the
  // caller's to look at.
  Result<boost::json::object> verify(std::string_view token, int64_t now_unix_seconds) const;
  // Whether the token was signed by one of the keys that don't sign new ones.
  bool is_of_retired_key(std::string_view token) const;
  // The public keys as JSON Web Keys (RFC 7517), with the ids that tokens name them by.
  boost::json::array web_keys() const;

 private:
  std::vector<std::shared_ptr<evp_pkey_st>> keys_;
};

}  // namespace kubus::token
