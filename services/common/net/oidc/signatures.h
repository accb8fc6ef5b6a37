// Signed tokens (RFC 7515) and the public keys of a provider (RFC 7517). OpenSSL checks the
// signatures. Pure.
#pragma once

#include <boost/json/value.hpp>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

struct evp_pkey_st;

namespace kubus::oidc {

constexpr size_t kMaxIdTokenBytes = 32 << 10;

// The supported values of `alg`. Neither "none" nor one with a shared secret is among them.
const std::vector<std::string>& signing_algorithms();

// Nothing in it is verified.
struct SignedToken {
  boost::json::value header, claims;  // objects
  std::string signed_text, signature;
};
// Returns nullopt unless the text has three parts, the first two of which are JSON objects, and up
// to kMaxIdTokenBytes.
std::optional<SignedToken> parse_token(std::string_view text);

class KeySet {
 public:
  KeySet() = default;
  // Takes up to 100 keys of a JWK Set. Skips malformed ones, those for encryption, RSA keys with
  // fewer than 2048 bits, and other types than RSA and the curves P-256, P-384 and P-521.
  explicit KeySet(const boost::json::value& set);

  size_t size() const { return keys_.size(); }
  // Whether a key can verify signatures of this algorithm.
  bool supports(std::string_view algorithm) const;
  // Whether one of the keys has signed the token. Keys and URLs in its header are ignored.
  bool verifies(const SignedToken& token) const;

 private:
  struct Key {
    std::string id, algorithm, curve;  // `curve`: "" for RSA
    std::shared_ptr<evp_pkey_st> key;
    bool suits(std::string_view wanted) const;
  };
  std::vector<Key> keys_;
};

}  // namespace kubus::oidc
