// Keeps revoked certificates from the registry. It reads the Revocations only when requests come,
// so idle nodes cost the store nothing. Loop thread only.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "bus/kit/client.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/kinds/credentials/revocations.h"
#include "services/common/net/http/http.h"

namespace kubus::images {

class RevocationGate {
 public:
  RevocationGate(bus::Ports ports, kit::ClientOptions options, http::HttpServer::Handler next);

  // Decides by a list that is up to five seconds old. While the store doesn't answer, the last list
  // counts; without one, requests get 503.
  void handle(std::shared_ptr<http::Exchange> exchange);

 private:
  void on_listed(const Result<kit::Page>& page);
  void decide(std::shared_ptr<http::Exchange> exchange);

  bus::Clock& clock_;
  kit::Client client_;
  http::HttpServer::Handler next_;
  std::optional<revocations::List> revoked_;
  bus::Instant listed_;
  std::vector<std::shared_ptr<http::Exchange>> waiting_;  // for the list
  Lifetime lifetime_;
};

}  // namespace kubus::images
