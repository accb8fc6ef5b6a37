// Passes requests for aggregated APIs on to their servers: those of clients, and the autoscalers'
// queries of metrics. Loop thread only.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "schemas/lib/base/lifetime.h"
#include "services/common/net/reach/connections.h"
#include "services/gateway/aggregation/api_servers.h"

namespace kubus::gateway {

class Aggregator {
 public:
  Aggregator(bus::Ports ports, kit::Client& client, reach::Dialer& dialer, reach::Https& https,
             std::function<FrontProxy()> front_proxy);
  Aggregator(const Aggregator&) = delete;
  Aggregator& operator=(const Aggregator&) = delete;

  // Returns true if it answers the authenticated request, now or later. Just after the start, it
  // holds a request that may concern an APIService until they are known, and then calls `again`.
  bool answer(const std::shared_ptr<Exchange>& exchange, const HttpServer::Handler& again);
  const std::vector<ForeignVersion>& versions() const { return servers_.versions(); }
  // Calls `done` with the OpenAPI v2 documents of the servers that answer, as JSON; at once if none
  // is available. They are fetched again after 30 s, or when the available APIs change.
  void read_openapi(std::function<void(std::vector<std::string>)> done);

 private:
  struct Documents;

  void release_held();
  void forward(const std::shared_ptr<Exchange>& exchange, const std::string& name,
               const Peer& user);
  void send(const reach::Server& server, reach::Request request, reach::Https::Done done);
  void on_metrics_query(const bus::Message& message);

  bus::Ports ports_;
  kit::Client& client_;
  reach::Https& https_;
  reach::Connections connections_;
  ApiServers servers_;
  std::unique_ptr<bus::Timer> starting_;
  std::vector<std::function<void()>> held_;
  std::list<std::unique_ptr<reach::Call>> calls_;
  std::shared_ptr<Documents> documents_;
  std::unique_ptr<bus::Timer> documents_expiry_;
  std::unique_ptr<bus::Subscription> subscription_;
  Lifetime lifetime_;
};

}  // namespace kubus::gateway
