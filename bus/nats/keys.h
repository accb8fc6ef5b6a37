// Ed25519 keys in the forms of nats-server: nkeys and JWTs. Pure; any thread.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "schemas/lib/base/bytes.h"

struct evp_pkey_st;

namespace kubus::bus {

class Key {
 public:
  // The letter with which the public key begins.
  enum class Use : char { kOperator = 'O', kAccount = 'A', kUser = 'U' };

  // Derives the key from a long random secret. Each `name` gives another key.
  Key(Use use, std::string_view secret, std::string_view name);

  // "UDXU4RCS…"
  const std::string& public_text() const { return public_text_; }
  Buffer sign(std::string_view text) const;
  // Returns a JWT with these claims and this key as its issuer.
  std::string jwt(boost::json::object claims) const;

 private:
  std::shared_ptr<evp_pkey_st> key_;
  std::string public_text_;
};

// Returns whether the text is a user's public key. Other text would invalidate a configuration.
bool is_user_key(std::string_view text);

}  // namespace kubus::bus
