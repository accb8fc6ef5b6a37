// Decides about requests to the kubelet's port as Kubernetes does: the store reviews the token, and
// then the user's permission for a subresource of this Node. Loop thread only.
#pragma once

#include <boost/json/object.hpp>
#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "bus/kit/client.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/net/http/http.h"

namespace kubus::kubelet {

class WebAccess {
 public:
  // kUnauthorized, kForbidden, kTooManyRequests, or kUnavailable if the store can't decide.
  using Done = std::function<void(Result<http::Peer>)>;

  WebAccess(kit::Client& client, std::string node) : client_(client), node_(std::move(node)) {}
  // Calls `done` once, now or later. Requests are reviewed one at a time and up to 64 wait, so
  // clients without credentials can't load the store.
  void check(const http::HttpRequest& request, Done done);

 private:
  struct Check {
    http::Peer peer;
    std::string token, verb;
    std::vector<std::string> subresources;  // each is sufficient
    Done done;
  };
  using OnStatus = std::function<void(const boost::json::object&)>;

  void authenticate();
  void authorize(size_t subresource);
  void review(const char* group, const char* resource, boost::json::object spec, OnStatus done);
  void finish(const Status& status);

  kit::Client& client_;
  std::string node_;
  std::deque<Check> checks_;  // the first is being reviewed
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
