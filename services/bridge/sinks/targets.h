// The target of a Subscription as a sink: turns events into messages for people (message.h) and
// sends them in the target's format (formats.h). Loop thread only.
#pragma once

#include <boost/json/value.hpp>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "bus/kit/client.h"
#include "bus/kit/event_filter.h"
#include "services/bridge/http/http_client.h"
#include "services/bridge/sinks/message.h"
#include "services/bridge/sinks/sink.h"

namespace kubus::bridge {

// The decoded values of a Secret, by key.
using SecretData = std::map<std::string, std::string>;

enum class Severity : uint8_t { kInfo, kWarning, kCritical };
// Parses spec.severity.
inline Severity severity_named(std::string_view name) {
  if (name == "critical") return Severity::kCritical;
  return name == "warning" ? Severity::kWarning : Severity::kInfo;
}

struct TargetContext {
  bus::Ports ports;
  kit::Client& client;        // for the cluster's name, subjects and kinds
  std::string ns, name, uid;  // of the Subscription
  // The Subscription's filter. `also` is the part that an EventFilter can't express, if any.
  kit::EventFilter filter;
  std::function<bool(const kit::EventView&)> also = {};
  // Sends a request to the store with the Subscription's rights, like Client::call: a Get of the
  // version that an event replaced, or a List of Problems. Not set: `client` sends it.
  std::function<void(wire::RequestT, kit::Client::Done<kit::Answer>)> call = {};
  // Returns the HTTP client. `ca_pem`: the Secret's authorities; "" for the system's.
  std::function<Result<std::unique_ptr<HttpClient>>(const std::string& ca_pem)> http = {};
  // Called from the loop when TargetSink::trouble() has changed.
  std::function<void()> on_trouble = {};
  std::string dashboard = {};  // "https://HOST:PORT/ui/"; "": messages have no links
  std::string source = {};     // of CloudEvents
  bool explain = false;
  int64_t generation = 0;  // of the Subscription
  std::function<Result<std::unique_ptr<HttpClient>>(MailAccount)> mail = {};

  Severity severity = Severity::kInfo;  // the lowest that is sent
  bool groups = false;                  // see incidents.h; only people's targets do it
  bool pairs_ends = false;  // for that: each end needs an alarm before it. Set by make_target()
  boost::json::object memory = {};  // for that, from TargetSink::memory() of an earlier sink
  // A Problem gets another message when it becomes critical, which includes failing requests. Set
  // by make_target(), unless the Subscription uses only what 0.3.0 had.
  bool escalates = false;
  // Whether the message about a lost node may name applications there. Not set: it names none.
  std::function<bool(std::string_view ns)> sees_problems_in = {};
  // Whether visitors of that namespace get errors right now. Optional.
  std::function<bool(const std::string& ns)> has_failing_site = {};
  // Requests a delivery even without items, for messages that the sink has held back.
  std::function<void()> wake = {};
  // For a heartbeat: checks that the cluster could send an alert now. Calls back later.
  std::function<void(std::function<void(Status)>)> vouch = {};
};

class TargetSink : public Sink {
 public:
  // Sends a sample once, also while a delivery is under way. `done` is called once, never before
  // this has returned or after the sink is destroyed.
  virtual void test(std::function<void(Status)> done) = 0;
  // Like test(), with a message that has no event and no revision.
  virtual void announce(Message message, std::function<void(Status)> done) = 0;
  // Returns why the sink's work between deliveries fails; "" if it doesn't.
  virtual std::string trouble() const { return ""; }
  // Returns what a successor needs, which starts at the route's position; empty if nothing.
  virtual boost::json::object memory() const { return {}; }
};

// `target` is spec.target; `secret` is empty if it names none. Returns kInvalid with a message for
// the Subscription's status, which never contains a value of the Secret.
Result<std::unique_ptr<TargetSink>> make_target(TargetContext context,
                                                const boost::json::value& target,
                                                const SecretData& secret);

// make_target(), with the HTTP client of the process.
using TargetFactory = std::function<Result<std::unique_ptr<TargetSink>>(
    TargetContext, const boost::json::value& target, const SecretData& secret)>;

}  // namespace kubus::bridge
