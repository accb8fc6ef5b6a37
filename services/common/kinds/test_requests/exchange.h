// Both ends of what Ingress agents are asked on the bus: to send test requests, and to recall the
// figures that their nodes keep. No callback runs before its function has returned, or after the
// handle has been destroyed. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "bus/ports/ports.h"
#include "services/common/kinds/requests/figures.h"
#include "services/common/kinds/test_requests/test_requests.h"

namespace kubus::test_requests {

using Handle = std::unique_ptr<bus::Subscription>;

// An agent waits this long for the answer to a GET.
inline constexpr std::chrono::seconds kRequestTimeout{5};

// Gives the order to the agent that first answers a search. Calls `done` once, which may destroy
// the handle: with a reply for each target, with kUnavailable after a second if no agent is there,
// or with kTimeout two seconds after kRequestTimeout.
[[nodiscard]] Handle send(bus::Ports ports, const bus::Subjects& subjects, const Actor& actor,
                          Order order, std::function<void(Result<std::vector<Reply>>)> done);

using Respond = std::function<void(const std::vector<Reply>&)>;
// `execute` responds once, now or later. While `is_ready` returns false, searches get no answer.
[[nodiscard]] Handle serve_orders(
    bus::Bus& bus, const bus::Subjects& subjects, const std::string& node,
    std::function<void(Order, Respond)> execute,
    std::function<bool()> is_ready = [] { return true; });

struct Recall {
  std::string ns;
  int64_t since = 0, until = 0;  // in Unix seconds
};

// Asks all agents once, and calls `take` for each Figures that arrives. It must keep the handle.
[[nodiscard]] Handle recall(bus::Ports ports, const bus::Subjects& subjects, const Actor& actor,
                            const Recall& range, std::function<void(requests::Figures)> take);

using RespondFigures = std::function<void(std::vector<requests::Figures>)>;
// `read` responds once, now or later. What exceeds a message is left out, the latest figures first.
[[nodiscard]] Handle serve_recalls(bus::Bus& bus, const bus::Subjects& subjects,
                                   std::function<void(Recall, RespondFigures)> read);

}  // namespace kubus::test_requests
