// One provider of OpenID Connect: fetches its discovery document and its keys at the start, every
// five minutes, and on request. A failure keeps the last ones. Loop thread only.
#pragma once

#include <boost/json/value.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bus/ports/ports.h"
#include "services/common/net/oidc/config.h"
#include "services/common/net/oidc/signatures.h"
#include "services/common/net/reach/https.h"

namespace kubus::gateway {

class Provider {
 public:
  struct Address {
    reach::Server server;  // with the provider's authorities
    std::string target;
  };

  // `saved`: an earlier result of saved(), or null. `on_change` is called when saved() has changed.
  Provider(bus::Ports ports, reach::Https& https, oidc::ProviderConfig config,
           const boost::json::value& saved, std::function<void()> on_change);
  Provider(const Provider&) = delete;

  const oidc::ProviderConfig& config() const { return config_; }
  const boost::json::value& discovery() const { return discovery_; }  // null until it is known
  const oidc::KeySet& keys() const { return keys_; }
  uint64_t generation() const { return generation_; }  // grows when the keys change
  const std::string& error() const { return error_; }  // of the last fetch; "": none
  boost::json::object saved() const;
  // Returns the way to one of the provider's URLs. kBadRequest unless it uses https.
  Result<Address> locate(std::string_view url) const;

  // Calls `done` after the next fetch, however that ends. A fetch starts three seconds after the
  // last one at the earliest. Returns false, and never calls `done`, if too many are waiting.
  bool refresh(std::function<void()> done);

 private:
  void fetch_after(bus::Duration delay);
  void get(const std::string& url, std::function<void(boost::json::value)> done, int redirects = 0);
  void on_discovery(boost::json::value discovery);
  void on_keys(const boost::json::value& discovery, boost::json::value set);
  void finish(const std::string& error);

  bus::Ports ports_;
  reach::Https& https_;
  oidc::ProviderConfig config_;
  std::function<void()> on_change_;
  boost::json::value discovery_, key_set_;
  oidc::KeySet keys_;
  uint64_t generation_ = 0;
  std::string error_;
  bool fetching_ = false;
  std::optional<bus::Instant> finished_;
  bus::Duration retry_{};
  std::vector<std::function<void()>> waiting_;
  std::unique_ptr<reach::Call> call_;
  std::unique_ptr<bus::Timer> next_;
};

}  // namespace kubus::gateway
