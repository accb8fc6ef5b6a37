// The requests with which a Guard or `kubus check` asks an application itself. Pure; exchange.h
// carries them over the bus.
#pragma once

#include <boost/json/fwd.hpp>
#include <compare>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::test_requests {

// A route or Service that has this annotation with the value "off" gets no test requests.
inline constexpr const char* kAnnotation = "kubus.io/test-requests";
inline constexpr size_t kMaxOrderSize = 100;  // entries of Order::targets
inline constexpr size_t kMaxBaselines = 60, kMaxPaths = 10;
// A node sends up to kBurst requests for a namespace at once, and kPerSecond in the long run.
inline constexpr int kBurst = 600, kPerSecond = 50;

// A route's target is a GET, and a Service's is a TCP connection.
struct Target {
  std::string resource;  // "ingresses", "httproutes" or "services"
  std::string name;
  std::string host = {};  // as the route has it: it may be empty, or start with "*."
  std::string path = {};
  std::string text = {};  // which the answer must have
  int port = 0;           // of a Service

  bool is_service() const { return resource == "services"; }
  friend auto operator<=>(const Target&, const Target&) = default;
};

struct Reply {
  enum class Kind : uint8_t {
    // Nothing was sent: the target is gone or has opted out, or the rate is exceeded. Or a TCP
    // connection timed out, which a NetworkPolicy may cause.
    kUnknown,
    // A GET got no answer in time. A TCP connection was refused, or the Service has no endpoint.
    kFailed,
    kAnswered
  };
  // kWrong: it doesn't name the host, or isn't valid at this time. kNone: the host has no TLS.
  enum class Certificate : uint8_t { kNone, kValid, kWrong };
  Kind kind = Kind::kUnknown;
  uint16_t status = 0;   // 0 for a TCP connection
  bool has_text = true;  // also if none was asked for; never for a redirect to the page itself
  std::string pod = {};  // empty if the Ingress itself has answered
  Certificate certificate = Certificate::kNone;

  bool answered() const { return kind == Kind::kAnswered && status < 500; }
  bool succeeded() const { return kind == Kind::kAnswered && status < 400 && has_text; }
  friend bool operator==(const Reply&, const Reply&) = default;
};

// What a user has named. Without a host, it applies to all hosts.
struct Path {
  std::string host, path, text;
  friend bool operator==(const Path&, const Path&) = default;
};

// One request for each of the targets, which may repeat.
struct Order {
  std::string ns;
  std::vector<Target> targets;
  // Those of the Plan. An agent sends only what targets_of() returns for the present object and
  // these paths. So only the paths need a further right, whatever a Guard lists as its targets.
  std::vector<Path> paths = {};
  bool by_gateway = false;  // serve_orders() sets it; it is no part of the message
  friend bool operator==(const Order&, const Order&) = default;
};

// How a target has replied before the change.
struct Baseline {
  Target target;
  int sent = 0;  // without the replies of the kind kUnknown
  int answered = 0, succeeded = 0, certified = 0;

  void count(const Reply& reply);
  friend bool operator==(const Baseline&, const Baseline&) = default;
};

struct Plan {
  std::vector<Path> paths;
  std::vector<Baseline> baselines;
  friend bool operator==(const Plan&, const Plan&) = default;
};

// Blocks, and returns one reply for each target.
using Sender = std::function<Result<std::vector<Reply>>(const Order&)>;

// Returns the targets of a Service with a selector: its TCP ports. Those of a route are the
// shortest path of each host, which is mostly "/", and the named paths that its rules may serve.
std::vector<Target> targets_of(const Object& route_or_service, const std::vector<Path>& paths);

std::vector<const schema::KindInfo*> tested_kinds();

// Takes the baselines of the order's distinct targets: 10 GETs or 3 connections for each, in rounds
// that a small server can bear. A target that hasn't answered in its first round gets no second.
Result<Plan> measure(const Order& order, const Sender& send, const std::function<bool()>& has_time);

// To list a kind in the order's namespace, or else to create its subresource.
struct Right {
  const schema::KindInfo* kind = nullptr;
  std::string_view subresource = {};

  std::string refusal() const;
};
// Returns what a user needs to give the order, directly or through a Guard.
std::vector<Right> rights_for(const Order& order);
// Returns an order with each target of the plan once.
Order order_of(std::string ns, const Plan& plan);

// Returns nullopt if the Guard sends no test requests.
std::optional<Plan> plan_of(const Object& guard);

// The JSON of a Guard's spec.testRequests, of a TestOrder, and of a TestAnswer.
boost::json::object to_json(const Plan& plan);
boost::json::object to_json(const Order& order);
boost::json::object to_json(const std::vector<Reply>& replies);
Plan plan_from(const boost::json::value& value);
Order order_from(const boost::json::value& value);
std::vector<Reply> replies_from(const boost::json::value& value);

// These fail with kBadRequest for what is too large, or can't be part of a request.
Status check(const std::vector<Path>& paths);
Status check(const Order& order);
Status check(const Plan& plan);

Buffer encode(const Order& order);
Buffer encode(const std::vector<Reply>& replies);
// These return nullopt for anything but a valid message.
std::optional<Order> decode_order(ByteView message);
std::optional<std::vector<Reply>> decode_replies(ByteView message);

}  // namespace kubus::test_requests
