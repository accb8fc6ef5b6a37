// The open requests and upgraded connections of credentials, to end them when a credential ends.
// Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "services/gateway/http/http.h"

namespace kubus::gateway {

class Guards {
 public:
  explicit Guards(bus::Clock& clock) : clock_(clock) {}

  // Returns an exchange to use in place of the given one, which must not be kept. `key` names the
  // credential.
  std::shared_ptr<Exchange> guard(const std::string& key, std::shared_ptr<Exchange> exchange,
                                  std::string detail = {});
  bool has(const std::string& key) const { return open_->contains(key); }
  std::vector<std::string> keys() const;
  // Ends the key's watches regularly, and breaks off its other connections, also after an upgrade.
  // Their handlers see a client that has gone. Skips those for whose detail `stays` returns true.
  void end(const std::string& key, const std::function<bool(const std::string&)>& stays = {});

 private:
  class Connection;
  class GuardedExchange;
  class GuardedSocket;
  using Connections = std::multimap<std::string, Connection*>;  // by key

  bus::Clock& clock_;
  std::shared_ptr<Connections> open_ = std::make_shared<Connections>();
};

}  // namespace kubus::gateway
