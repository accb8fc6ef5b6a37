// Authenticates bearer tokens. For those of service accounts it checks the signature, the expiry,
// and that the account and its Pod or Secret still exist; the store is asked at most every ten
// seconds per token. Those with which machines join are compared with their Secrets. Loop thread
// only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "bus/kit/client.h"
#include "bus/ports/ports.h"
#include "schemas/lib/token/account.h"
#include "schemas/lib/token/join.h"
#include "schemas/lib/token/token.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

class Tokens {
 public:
  using Done = std::function<void(Result<Peer>)>;

  // Without a key, every token is refused.
  Tokens(bus::Ports ports, kit::Client& client, std::unique_ptr<token::Verifier> key);
  ~Tokens();
  // Calls `done` once, now or later. kUnauthorized: the token is invalid; kUnavailable, kTimeout:
  // the store didn't answer.
  void authenticate(const std::string& bearer, Done done);
  const token::Verifier* key() const { return key_.get(); }

 private:
  struct Known {
    Peer peer;
    token::AccountToken token;
    bus::Instant checked;  // when the store was asked
  };

  void authenticate_machine(const token::JoinToken& given, Done done);
  Result<Known> read(const std::string& bearer) const;
  void check_account(const std::string& bearer, std::shared_ptr<Known> known, Done done);
  void check_pod(const std::string& bearer, std::shared_ptr<Known> known, Done done);
  void check_secret(const std::string& bearer, std::shared_ptr<Known> known, Done done);
  void keep(const std::string& bearer, const Known& known);

  bus::Ports ports_;
  kit::Client& client_;
  std::unique_ptr<token::Verifier> key_;
  std::map<std::string, Known> known_;  // by token
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace kubus::gateway
