#include "agents/ingress/config/closed_connections.h"

#include <fmt/format.h>

namespace kubus::ingress {

const char* const kClosedConnectionScript = R"lua(
core.register_action("answer_if_closed", {"tcp-res"}, function(txn)
  if txn.res:may_recv() then return end
  txn:done{status = 502, headers = {["content-type"] = {"text/plain"}},
           body = "the application closed the connection without a response\n"}
end)
)lua";

// haproxy doesn't show whether a connection is reused, so this table has those that have answered.
// The key has the Pod's address and the local port. A number costs much less than a text.
const char* const kAnsweredConnections = R"(backend answered
  stick-table type binary len 8 size 20k expire 20s
)";

std::string render_closed_connections(std::chrono::milliseconds timeout) {
  // The rules run when a response arrives, the connection closes or the delay ends. The delay ends
  // before the timeout, which closes the connection too, but must give 504.
  constexpr const char* kRules = R"(  tcp-response inspect-delay {}ms
  tcp-response content lua.answer_if_closed if !{{ status -m found }} !{{ method GET HEAD OPTIONS PUT DELETE }}
.if version_before(3.0)
  tcp-response content set-var(res.port) bc_src_port
  tcp-response content lua.answer_if_closed if !{{ status -m found }} !{{ bc_dst,mul(65536),add(res.port),in_table(answered) }}
  http-response track-sc2 bc_dst,mul(65536),add(res.port) table answered
.endif
)";
  if (timeout.count() == 0) timeout = std::chrono::days(1);
  const std::chrono::milliseconds delay = timeout - std::chrono::seconds(1);
  return delay.count() > 0 ? fmt::format(kRules, delay.count()) : "";
}

}  // namespace kubus::ingress
