// Metrics for Prometheus: of the requests to this gateway, and those of other components, which it
// gets over the bus. Loop thread only.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <tuple>

#include "bus/kit/client.h"
#include "bus/metrics/metrics.h"
#include "schemas/lib/base/lifetime.h"
#include "services/gateway/api/path.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

class Monitoring {
 public:
  Monitoring(bus::Ports ports, kit::Client& client) : ports_(ports), client_(client) {}
  Monitoring(const Monitoring&) = delete;

  // Returns the exchange to use instead: it counts the request when its answer begins.
  std::shared_ptr<Exchange> measure(std::shared_ptr<Exchange> exchange, const ResourcePath& path,
                                    const std::string& verb);
  // Answers an authorized request for /metrics?component=NAME&node=NAME. 503: the component doesn't
  // answer.
  void answer(std::shared_ptr<Exchange> exchange);

 private:
  class Measured;
  struct Series {
    metrics::Labels labels;
    metrics::Histogram* duration = nullptr;
    metrics::Histogram* by_scope = nullptr;  // null for watches and streams
    std::map<int, metrics::Counter*> by_code;
  };
  struct Scrape {
    std::unique_ptr<bus::Subscription> reply;
    std::unique_ptr<bus::Timer> timeout;
  };
  // `hides_names`: leaves out the series that name objects of all namespaces.
  void scrape(const std::string& actor, std::shared_ptr<Exchange> exchange, bool hides_names);

  bus::Ports ports_;
  kit::Client& client_;
  // By kind, subresource, verb and scope.
  std::map<std::tuple<const schema::KindInfo*, std::string, std::string, std::string_view>, Series>
      series_;
  std::list<Scrape> scrapes_;
  Lifetime lifetime_;
};

}  // namespace kubus::gateway
