// Gives scripts a Tap. Reads the commands "watch ID ADDRESS", "forget ID", "drain" and "remove",
// and prints a line of JSON for each.
#include <boost/json.hpp>
#include <iostream>

#include "agents/kubelet/calls/tap.h"

namespace {

boost::json::array json_of(const std::vector<kubus::kubelet::TapRow>& rows) {
  boost::json::array out;
  for (const auto& row : rows) {
    boost::json::object counts{{"latency_sum_us", row.tally.latency_sum_us}};
    for (const auto& counter : kubus::calls::kCounters)
      counts[counter.name] = row.tally.*counter.member;
    uint64_t slow = 0;
    for (size_t i = 1; i < row.tally.latencies.size(); ++i) {
      if (kubus::requests::kBoundsMs[i - 1] >= 250) slow += row.tally.latencies[i];
    }
    counts["slow"] = slow;
    out.push_back({{"id", row.id},
                   {"type", static_cast<int>(row.type)},
                   {"address", row.address},
                   {"port", row.port},
                   {"protocol", static_cast<int>(row.tally.protocol)},
                   {"counts", counts}});
  }
  return out;
}

}  // namespace

int main() {
  auto tap = kubus::kubelet::open_tap();
  if (!tap) {
    std::cerr << tap.error().message << '\n';
    return 1;
  }
  for (std::string command, id, address; std::cin >> command;) {
    kubus::Status status;
    boost::json::value reply;
    if (command == "watch" && std::cin >> id >> address) status = (*tap)->watch(id, {address});
    if (command == "forget" && std::cin >> id) (*tap)->forget(id);
    if (command == "drain") reply = json_of((*tap)->drain());
    if (command == "remove") status = kubus::kubelet::remove_taps();
    if (!status) reply = status.error().message;
    std::cout << reply << std::endl;
  }
}
