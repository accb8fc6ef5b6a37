// Authenticates the tokens of Users, and disconnects their clients when a token ends or its groups
// change. Each request reads its User from the store, so no gateway accepts a token after its
// deletion. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "bus/kit/client.h"
#include "bus/kit/feed.h"
#include "schemas/lib/base/lifetime.h"
#include "services/gateway/auth/guards.h"

namespace kubus::gateway {

class UserTokens {
 public:
  using Done = std::function<void(Result<std::shared_ptr<Exchange>>)>;

  // Callbacks of `client` must not run after this object's destruction.
  UserTokens(bus::Ports ports, kit::Client& client) : ports_(ports), client_(client) {}

  // Calls `done` later with an exchange to use in place of the given one, which must not be kept.
  // It ends with the token: see Guards. kUnauthorized: the token is invalid; other errors are the
  // store's.
  void authenticate(const std::string& bearer, std::shared_ptr<Exchange> exchange, Done done);

 private:
  void read_user(const std::string& name, kit::Client::Done<Object> done);
  void follow(const std::string& name, Revision read_at);
  void check(const std::string& name);
  void check_all();
  void note_expiry(const std::string& name, int64_t expires);
  void end_expired();

  bus::Ports ports_;
  kit::Client& client_;
  Guards open_{ports_.clock};        // by user, with the token's digest and groups
  std::unique_ptr<kit::Feed> feed_;  // of Users; starts with the first valid token
  bool expired_ = false;             // the feed must be restarted
  std::unique_ptr<bus::Timer> retry_;
  std::map<std::string, int64_t> expiries_;  // of users with open requests, in unix seconds
  std::unique_ptr<bus::Timer> expiry_check_;
  Lifetime lifetime_;
};

}  // namespace kubus::gateway
