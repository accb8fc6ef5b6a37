// Authenticates the ID tokens of providers of OpenID Connect. A verified token is cached until it
// expires or the provider's keys change. Refusals go to the log. Loop thread only.
#pragma once

#include <boost/json/value.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "bus/kit/client.h"
#include "bus/kit/informer.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/gateway/auth/provider.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

struct IdTokenOptions {
  std::vector<oidc::ProviderConfig> providers;
  std::vector<std::string> algorithms = oidc::signing_algorithms();
  std::string error = {};  // why the settings can't be used; then there are no providers
  // The providers' keys outlive the process: `saved` is the last text that `save` has got.
  std::string saved = {};
  std::function<void(const std::string&)> save = {};
  std::vector<std::string> scopes = {};  // of logins; none: they depend on the provider
  std::string secret_name = {};          // of the Secret in kube-system with the clients' secrets
};

class IdTokens {
 public:
  using Done = std::function<void(Result<Peer>)>;

  // Callbacks of `client` must not run after this object's destruction.
  IdTokens(bus::Ports ports, kit::Client& client) : ports_(ports), client_(client) {}
  IdTokens(const IdTokens&) = delete;
  // Call it once. Until then there are no providers. `https` must outlive this object.
  void start(reach::Https& https, IdTokenOptions options);

  // Returns false, and never calls `done`, if the bearer token is of another kind. Otherwise calls
  // it once, now or later. Only a token that no known key has signed waits for its provider.
  // kUnauthorized has the reason; other errors are the store's.
  bool authenticate(const std::string& bearer, const Done& done);
  // Makes the next call for this token check everything again.
  void forget(const std::string& bearer);

  // Returns the secret of the client for logins; "": it has none.
  std::string client_secret(const Provider& provider) const;
  const std::vector<std::unique_ptr<Provider>>& providers() const { return providers_; }
  const IdTokenOptions& options() const { return options_; }  // without providers and `saved`

 private:
  struct Verified {
    Peer peer;
    const Provider* provider = nullptr;
    uint64_t generation = 0;
    int64_t expires = 0;
    size_t bytes = 0;
    bool could_be_user = false;                // a User can have this name
    std::optional<bus::Instant> checked = {};  // when the store had no such User
  };
  // Refusals of signed tokens have a log of their own, which strangers can't fill.
  struct RefusalLog {
    bus::Instant started;
    std::set<std::string> lines;
  };

  void verify(Provider& provider, const std::string& bearer, oidc::SignedToken token,
              const Done& done, bool may_wait);
  void keep(const std::string& bearer, const std::shared_ptr<Verified>& verified);
  void check_users(std::shared_ptr<Verified> verified, const Done& done);
  Error refuse(const std::string& whose, const std::string& why, bool is_signed);
  void save() const;

  bus::Ports ports_;
  kit::Client& client_;
  IdTokenOptions options_;
  std::optional<kit::Informer> secret_;
  std::vector<std::unique_ptr<Provider>> providers_;
  std::unordered_map<std::string, std::shared_ptr<Verified>> verified_;  // by token
  size_t verified_bytes_ = 0;
  RefusalLog of_signed_, of_others_;
  Lifetime lifetime_;
};

}  // namespace kubus::gateway
