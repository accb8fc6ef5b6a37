// Refuses client certificates that have expired or are revoked, and ends their open requests. The
// store refuses revoked ones too, so a gateway that lags behind gives them nothing of it. Loop
// thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "bus/kit/informer.h"
#include "services/common/kinds/credentials/revocations.h"
#include "services/gateway/auth/guards.h"

namespace kubus::gateway {

class Certificates {
 public:
  using Done = std::function<void(Result<std::shared_ptr<Exchange>>)>;

  Certificates(bus::Ports ports, kit::ClientOptions options)
      : ports_(ports), options_(std::move(options)) {}

  // Calls `done` with an exchange to use in place of the given one, which must not be kept. It ends
  // with the certificate: see Guards. The first requests wait for the list of Revocations, for up
  // to two seconds. The only error is kUnauthorized.
  void authenticate(std::shared_ptr<Exchange> exchange, Done done);

 private:
  struct InUse {
    token::Certificate certificate;
    int64_t expires = 0;
  };

  Status check(const InUse& use) const;
  void follow();
  void stop_waiting();
  void sweep();

  bus::Ports ports_;
  kit::ClientOptions options_;
  // Not the gateway's client, whose failing lists make it unready: during an upgrade, the leader of
  // the store may not know the kind.
  std::optional<kit::Client> client_;
  std::optional<kit::Informer> informer_;  // starts with the first certificate
  revocations::List revoked_;
  std::unique_ptr<bus::Timer> wait_;  // set while requests wait for the list
  std::vector<std::pair<std::shared_ptr<Exchange>, Done>> waiting_;
  Guards open_{ports_.clock};            // by fingerprint
  std::map<std::string, InUse> in_use_;  // the same
  std::unique_ptr<bus::Timer> sweep_;
};

}  // namespace kubus::gateway
