// Calls admission webhooks for the store, which decides what they are asked and reads their
// answers (services/store/admission). Loop thread only.
#pragma once

#include <boost/json/array.hpp>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "bus/ports/ports.h"
#include "schemas/lib/schema/registry.h"
#include "services/common/net/reach/https.h"

namespace kubus::wire {
struct WebhookCall;
}

namespace kubus::gateway {

// Returns the address in a webhook's clientConfig. Errors are those of reach::locate_url().
Result<reach::Location> locate_webhook(const boost::json::value& config);

class WebhookCaller {
 public:
  // Converts custom objects to the version `to`, for webhooks that name another one than the
  // request.
  using Convert = std::function<void(boost::json::array objects, const schema::KindInfo& to,
                                     std::function<void(Result<boost::json::array>)> done)>;

  WebhookCaller(bus::Ports ports, const bus::Subjects& subjects, reach::Https& https,
                Convert convert);
  WebhookCaller(const WebhookCaller&) = delete;

 private:
  void on_message(const bus::Message& message);
  void post(const std::string& reply, const wire::WebhookCall& call);
  void convert(const std::string& reply, const wire::WebhookCall& call);
  void answer(const std::string& reply, const std::string& id, const Result<std::string>& result);

  bus::Ports ports_;
  const bus::Subjects& subjects_;
  reach::Https& https_;
  Convert convert_;
  std::string name_;                                           // of this process
  std::map<std::string, std::unique_ptr<reach::Call>> calls_;  // by id
  std::unique_ptr<bus::Subscription> searches_, requests_;
};

}  // namespace kubus::gateway
