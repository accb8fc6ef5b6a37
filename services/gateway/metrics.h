// The API metrics.k8s.io: the usage of Pods and nodes, measured by the kubelets for each request.
// The store authorizes a request and selects the objects.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "bus/kit/client.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/kinds/usage/usage.h"
#include "services/gateway/api/format.h"
#include "services/gateway/api/path.h"
#include "services/gateway/http/http.h"

namespace kubus::gateway {

// Loop thread only.
class Metrics {
 public:
  Metrics(bus::Ports ports, kit::Client& client)
      : ports_(ports), client_(client), usage_(ports, client) {}
  Metrics(const Metrics&) = delete;

  static bool serves(const ResourcePath& path) { return path.kind->group == "metrics.k8s.io"; }

  // Answers a get or list. Objects that weren't measured, because they are new or their node is
  // silent, are left out of lists. `on_failure` is called with each error.
  void answer(std::shared_ptr<Exchange> exchange, const ResourcePath& path, const Format& format,
              std::function<void()> on_failure);

 private:
  struct Query;

  void request_page(std::shared_ptr<Query> query);
  void on_page(std::shared_ptr<Query> query, const Result<kit::Answer>& answer);
  void measure(std::shared_ptr<Query> query);
  void respond(const Query& query, const std::vector<usage::NodeUsage>& usage) const;

  bus::Ports ports_;
  kit::Client& client_;
  usage::UsageReader usage_;
  Lifetime lifetime_;
};

}  // namespace kubus::gateway
