// Authenticates bearer tokens. For those of service accounts it checks the signature, the expiry,
// and that the account and its Pod or Secret still exist; the store's answer is trusted for eight
// seconds. Those with which machines join are compared with their Secrets. Also ends the open
// requests of tokens that have ended. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "bus/kit/client.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/token/account.h"
#include "schemas/lib/token/join.h"
#include "schemas/lib/token/token.h"
#include "services/gateway/auth/guards.h"

namespace kubus::gateway {

class IdTokens;

class Tokens {
 public:
  using Done = std::function<void(Result<Peer>)>;

  // Without a key, every token is refused.
  Tokens(bus::Ports ports, kit::Client& client, std::unique_ptr<token::Verifier> key);
  ~Tokens();
  // Passes the tokens of providers on to `id_tokens`, which must outlive this object.
  void use(IdTokens* id_tokens) { id_tokens_ = id_tokens; }
  // Calls `done` once, now or later. kUnauthorized: the token is invalid; kUnavailable, kTimeout:
  // the store didn't answer.
  void authenticate(const std::string& bearer, Done done);
  // Returns an exchange to use in place of the given, authenticated one, which must not be kept. It
  // ends within ten seconds after the token does: see Guards. While the
  // store doesn't answer, only expiry ends it.
  std::shared_ptr<Exchange> guard(const std::string& bearer, std::shared_ptr<Exchange> exchange);
  // Follows a rotation: `read` returns the keys as their file has them now.
  void follow_key(std::function<std::string()> read) { read_key_ = std::move(read); }
  const token::Verifier* key();

 private:
  struct Known {
    Peer peer;
    token::AccountToken token;
    bus::Instant checked;  // when the store was asked
  };

  void authenticate_machine(const token::JoinToken& given, Done done);
  void reread_key();
  Result<Known> read(const std::string& bearer) const;
  void check_account(const std::string& bearer, std::shared_ptr<Known> known, Done done);
  void check_pod(const std::string& bearer, std::shared_ptr<Known> known, Done done);
  void check_secret(const std::string& bearer, std::shared_ptr<Known> known, Done done);
  void keep(const std::string& bearer, const Known& known);
  void sweep_later();
  void sweep();

  bus::Ports ports_;
  kit::Client& client_;
  IdTokens* id_tokens_ = nullptr;
  std::unique_ptr<token::Verifier> key_;
  std::function<std::string()> read_key_;
  std::string key_text_;
  bus::Instant key_read_;
  std::map<std::string, Known> known_;              // by token
  Guards of_tokens_{ports_.clock};                  // by token
  std::map<std::string, bus::Instant> next_check_;  // of tokens that had open requests in a sweep
  std::unique_ptr<bus::Timer> sweep_;
  Lifetime lifetime_;
};

}  // namespace kubus::gateway
