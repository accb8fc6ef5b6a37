// Answers a remote CLI's requests for the statistics of kubelets. The user needs the permissions
// of metrics.k8s.io, and gets only the part that these cover.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>

#include "schemas/lib/base/lifetime.h"
#include "services/common/kinds/usage/stats.h"
#include "services/gateway/remote/peer.h"

namespace kubus::gateway {

class UsageRelay {
 public:
  explicit UsageRelay(const RemotePeer& peer) : peer_(peer) {}
  UsageRelay(const UsageRelay&) = delete;

  // Returns false if the request is malformed, or too many are waiting.
  bool relay(uint32_t number, std::string_view request);
  // Continues after the client had no room.
  void resume();

 private:
  struct Query {
    uint32_t number = 0;
    std::string node, resource, ns;
  };
  void on_authorized(uint64_t id, const Query& query, const Status& status);
  void answer(uint64_t id, uint32_t number, const boost::json::value& value);

  const RemotePeer& peer_;
  std::deque<Query> waiting_;
  std::map<uint64_t, std::unique_ptr<usage::StatsRequest>> running_;  // null: being authorized
  uint64_t last_id_ = 0;
  Lifetime lifetime_;
};

}  // namespace kubus::gateway
