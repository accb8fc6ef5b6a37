#include "agents/ingress/config/plan.h"

#include <algorithm>
#include <bit>
#include <set>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"

namespace kubus::ingress {
namespace {

constexpr size_t kMinServers = 4;

// Endpoints that stay keep their servers. New ones get free servers, and those of removed endpoints
// only if there are no others: connections to these may still be open.
std::vector<Endpoint> allocate(const std::vector<Endpoint>& before,
                               const std::vector<Endpoint>& endpoints) {
  std::set<Endpoint> missing(endpoints.begin(), endpoints.end());
  std::vector<Endpoint> out = before;
  std::vector<size_t> free, left;
  for (size_t i = 0; i < out.size(); ++i) {
    if (missing.erase(out[i]) > 0) continue;
    (out[i].address.empty() ? free : left).push_back(i);
    out[i] = {};
  }
  free.insert(free.end(), left.begin(), left.end());
  if (missing.size() > free.size() || out.empty()) {
    // Half as many again: for the new Pods of an update, and for some growth.
    size_t size = std::max(std::bit_ceil(endpoints.size() * 3 / 2), kMinServers);
    for (size_t i = out.size(); i < size; ++i) free.push_back(i);
    out.resize(size);
  }
  auto next = free.begin();
  for (const Endpoint& e : missing) out[*next++] = e;
  return out;
}

// New servers first, so that a backend isn't without one in between.
std::vector<std::string> commands_for(const Slots& before, const Slots& after) {
  std::vector<std::string> out, stops;
  for (const auto& [backend, servers] : after) {
    auto known = before.find(backend);
    std::vector<Endpoint> old = known == before.end() ? std::vector<Endpoint>() : known->second;
    old.resize(servers.size());
    for (size_t i = 0; i < servers.size(); ++i) {
      if (servers[i] == old[i]) continue;
      std::string set = "set server " + backend + "/" + std::to_string(i + 1);
      if (servers[i].address.empty()) {
        stops.push_back(set + " state maint");
        continue;
      }
      out.push_back(set + " addr " + servers[i].address + " port " +
                    std::to_string(servers[i].port));
      if (old[i].address.empty()) out.push_back(set + " state ready");
    }
  }
  out.insert(out.end(), stops.begin(), stops.end());
  return out;
}

// The columns of "show servers state", version 1.
constexpr size_t kBackend = 1, kServer = 3, kAddress = 4, kState = 5, kAdminState = 6, kPort = 18;
// In kAdminState. A server that is only down, because its machine is dead, keeps its endpoint.
constexpr uint16_t kInMaintenance = 1;

// `down` gets BACKEND/NUMBER if the server is down.
void add_server(std::string_view line, Slots* to, std::set<std::string>* down) {
  std::vector<std::string_view> columns;
  while (!line.empty()) columns.push_back(take_until(&line, ' '));
  if (columns.size() <= kPort) return;
  auto number = [&](size_t column) { return leading_integer<uint16_t>(columns[column]); };
  size_t server = number(kServer);
  if (server == 0) return;
  std::vector<Endpoint>& servers = (*to)[std::string(columns[kBackend])];
  servers.resize(std::max(servers.size(), server));
  if ((number(kAdminState) & kInMaintenance) == 0)
    servers[server - 1] = {std::string(columns[kAddress]), number(kPort)};
  if (down && number(kState) == 0)
    down->insert(std::string(columns[kBackend]) + "/" + std::to_string(server));
}

}  // namespace

Plan make_plan(const Running& running, const Model& model, const Settings& settings) {
  Plan out;
  for (const auto& [backend, endpoints] : model.backends) {
    std::string name = proxy_name(backend);
    auto known = running.slots.find(name);
    out.slots[name] =
        allocate(known == running.slots.end() ? std::vector<Endpoint>() : known->second, endpoints);
  }
  out.files = render(model, out.slots, settings);
  out.reload = out.files.id != running.id;
  if (!out.reload) out.commands = commands_for(running.slots, out.slots);
  return out;
}

Running parse_running(std::string_view answers) {
  constexpr std::string_view kDescription = "description: ";
  Running out;
  while (!answers.empty()) {
    std::string_view line = take_until(&answers, '\n');
    if (line.starts_with(kDescription)) {
      out.id = line.substr(kDescription.size());
    } else if (!line.starts_with('#')) {
      add_server(line, &out.slots, nullptr);
    }
  }
  return out;
}

std::vector<std::string> health_commands(std::string_view answer,
                                         const std::function<bool(const Endpoint&)>& is_dead) {
  Slots slots;
  std::set<std::string> down;
  while (!answer.empty()) add_server(take_until(&answer, '\n'), &slots, &down);
  std::vector<std::string> out;
  for (const auto& [backend, servers] : slots) {
    const bool has_others = std::ranges::any_of(
        servers, [&](const Endpoint& e) { return !e.address.empty() && !is_dead(e); });
    for (size_t i = 0; i < servers.size(); ++i) {
      if (servers[i].address.empty()) continue;
      const std::string name = backend + "/" + std::to_string(i + 1);
      const bool avoid = has_others && is_dead(servers[i]);
      if (avoid && !down.contains(name)) out.push_back("set server " + name + " health down");
      // These are first, so that a backend isn't without a server in between.
      if (!avoid && down.contains(name))
        out.insert(out.begin(), "set server " + name + " health up");
    }
  }
  return out;
}

}  // namespace kubus::ingress
