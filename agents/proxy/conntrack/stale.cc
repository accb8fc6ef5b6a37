#include "agents/proxy/conntrack/stale.h"

#include <algorithm>
#include <iterator>
#include <string>

namespace kubus::proxy {
namespace {

SocketAddress socket_address(ip::Family family, const std::string& address, int port) {
  return {ip::parse_address(address).value_or(ip::Address{family, 0}), static_cast<uint16_t>(port)};
}

// All endpoints that any client is sent to, sorted.
std::vector<Endpoint> endpoints_of(const Frontend& f) {
  if (!f.outside) return f.endpoints;
  std::vector<Endpoint> out;
  std::set_union(f.endpoints.begin(), f.endpoints.end(), f.outside->begin(), f.outside->end(),
                 std::back_inserter(out));
  return out;
}

bool same_place(const Frontend& a, const Frontend& b) {
  return a.family == b.family && a.address == b.address && a.port == b.port;
}

}  // namespace

SocketAddress place_of(const Frontend& f) {
  return socket_address(f.family, f.address, f.port);
}

StaleFlows::StaleFlows(const std::vector<Frontend>& frontends, std::set<ip::Address> own)
    : own_(std::move(own)) {
  for (const Frontend& f : frontends) {
    std::set<SocketAddress>& endpoints = endpoints_[place_of(f)];
    for (const Endpoint& e : endpoints_of(f))
      endpoints.insert(socket_address(f.family, e.address, e.port));
  }
}

bool StaleFlows::contains(const Flow& flow) const {
  if (auto all_ports = endpoints_.find({flow.sent_to.address, 0}); all_ports != endpoints_.end())
    return !all_ports->second.contains({flow.served_by.address, 0});
  auto at = endpoints_.find(flow.sent_to);
  if (at == endpoints_.end() && own_.count(flow.sent_to.address))
    at = endpoints_.find({{flow.sent_to.address.family, 0}, flow.sent_to.port});
  return at != endpoints_.end() && !at->second.count(flow.served_by);
}

std::vector<Frontend> with_stale_flows(const std::vector<Frontend>& before,
                                       const std::vector<Frontend>& now) {
  std::vector<Frontend> out;
  auto find = [](const std::vector<Frontend>& in, const Frontend& f) {
    return std::find_if(in.begin(), in.end(), [&](const auto& x) { return same_place(x, f); });
  };
  for (const Frontend& f : now) {
    auto old = find(before, f);
    std::vector<Endpoint> had, has = endpoints_of(f);
    if (old != before.end()) had = endpoints_of(*old);
    bool lost = !std::includes(has.begin(), has.end(), had.begin(), had.end());
    if (lost || old == before.end() || (had.empty() && !has.empty())) out.push_back(f);
  }
  for (const Frontend& f : before) {
    if (f.endpoints.empty() || find(now, f) != now.end()) continue;
    out.push_back(
        {.address = f.address, .protocol = f.protocol, .port = f.port, .family = f.family});
  }
  return out;
}

}  // namespace kubus::proxy
