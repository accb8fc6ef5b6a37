// Has a gateway call webhooks, and records which of them fail. The store speaks no HTTPS.
//
// Each machine of the control plane has a gateway. The calls go to the first that answers a search,
// and are sent again to another one if it becomes silent. Loop thread only.
#pragma once

#include <boost/json/array.hpp>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "bus/ports/ports.h"
#include "schemas/lib/base/result.h"

namespace kubus::store {

struct WebhookId {
  std::string resource, configuration, name;  // the first two name the object that defines it
  auto operator<=>(const WebhookId&) const = default;
};

class WebhookCalls {
 public:
  // The fields of wire::WebhookCall.
  struct Call {
    WebhookId webhook;
    std::string client_config, body;
    std::chrono::seconds timeout{10};
    std::string resource = "", convert_to = "";
  };
  // Gets the body of the answer. kTooManyRequests: too many calls of this webhook are open.
  using Done = std::function<void(Result<std::string>)>;

  WebhookCalls(bus::Ports ports, const bus::Subjects& subjects)
      : ports_(ports), subjects_(subjects) {}
  WebhookCalls(const WebhookCalls&) = delete;

  // Calls `done` once, possibly before it returns.
  void call(const Call& call, Done done);

  // Records the result of a call. `failure` is empty if the webhook gave a valid answer.
  void note(const WebhookId& webhook, const std::string& failure, bool ignored);
  // Drops the records of all other webhooks.
  void keep_only(const std::set<WebhookId>& webhooks);
  // Returns the webhooks whose last call failed recently, or whose calls wait for long, as
  // TroubledWebhook of schemas/bus/reports.fbs.
  boost::json::array troubled() const;

  const bus::Ports& ports() const { return ports_; }

 private:
  struct Open {
    WebhookId webhook;
    Buffer message;
    bus::Instant began;
    Done done;
    std::unique_ptr<bus::Timer> timer;
  };
  struct Load {
    size_t calls = 0, bytes = 0;
  };
  struct Failures {
    uint64_t count = 0;  // in a row
    std::string last;
    bus::Instant at;
    bool ignored = false;
  };

  void search();
  void send(const Open& call);
  void on_result(const bus::Message& message);
  void finish(const std::string& id, Result<std::string> result);

  bus::Ports ports_;
  const bus::Subjects& subjects_;
  std::string reply_;                 // the subject of all results
  std::string caller_;                // "": none is known
  bus::Instant heard_;                // from `caller_`
  int searches_ = 0;                  // since then
  std::map<std::string, Open> open_;  // by id
  std::map<WebhookId, Load> loads_;
  std::map<WebhookId, Failures> failures_;
  std::unique_ptr<bus::Timer> search_timer_;
  std::unique_ptr<bus::Subscription> results_;
};

}  // namespace kubus::store
