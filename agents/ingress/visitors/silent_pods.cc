#include "agents/ingress/visitors/silent_pods.h"

#include <algorithm>

#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"

namespace kubus::ingress::visitors {
namespace {

std::string network_of(const Endpoint& endpoint) {
  return endpoint.address.substr(0, endpoint.address.rfind('.'));
}

}  // namespace

PodServers parse_pod_servers(std::string_view answer) {
  constexpr size_t kBackendColumn = 1, kNameColumn = 3, kAddressColumn = 4, kUpColumn = 5,
                   kMaintenanceColumn = 6, kPortColumn = 18;
  PodServers out;
  while (!answer.empty()) {
    std::vector<std::string_view> columns = split_text(take_until(&answer, '\n'), ' ');
    // Only the servers of endpoints have numbers as names.
    if (columns.size() <= kPortColumn || !parse_integer<unsigned>(columns[kNameColumn])) continue;
    if ((leading_integer<unsigned>(columns[kMaintenanceColumn]) & 1) != 0) continue;
    out[std::string(columns[kBackendColumn])].push_back(
        {.name = std::string(columns[kNameColumn]),
         .endpoint = {std::string(columns[kAddressColumn]),
                      leading_integer<uint16_t>(columns[kPortColumn])},
         .up = columns[kUpColumn] != "0"});
  }
  return out;
}

std::vector<Endpoint> SilentPods::choose(const PodServers& servers) {
  std::map<Endpoint, Probed> present;
  for (const auto& [backend, all] : servers) {
    if (all.size() < 2) continue;  // its requests have nowhere else to go
    for (const PodServer& server : all) present[server.endpoint] = probed_[server.endpoint];
  }
  probed_ = std::move(present);
  std::map<std::string, std::vector<Endpoint>> networks;
  for (const auto& [endpoint, probed] : probed_) networks[network_of(endpoint)].push_back(endpoint);
  std::erase_if(sampled_, [&](const auto& entry) { return !networks.contains(entry.first); });

  auto last_round = [this](const Endpoint& e) { return probed_.at(e).round; };
  std::vector<Endpoint> samples, out;
  for (const auto& [network, all] : networks) {
    if (std::ranges::any_of(all, [this](const Endpoint& e) { return probed_.at(e).silent; })) {
      out.insert(out.end(), all.begin(), all.end());
    } else {
      samples.push_back(*std::ranges::min_element(all, {}, last_round));
    }
  }
  std::ranges::stable_sort(out, {}, last_round);
  out.resize(std::min(out.size(), kMaxSuspects));
  std::ranges::stable_sort(samples, {},
                           [this](const Endpoint& e) { return sampled_[network_of(e)]; });
  samples.resize(std::min(samples.size(), kMaxSamples));
  out.insert(out.end(), samples.begin(), samples.end());
  ++round_;
  for (const Endpoint& e : out) probed_.at(e).round = sampled_[network_of(e)] = round_;
  return out;
}

void SilentPods::record(const std::set<Endpoint>& silent) {
  for (auto& [endpoint, probed] : probed_) {
    if (probed.round == round_) probed.silent = silent.contains(endpoint);
  }
}

bool SilentPods::is_silent(const PodServer& server) const {
  auto found = probed_.find(server.endpoint);
  return found != probed_.end() && found->second.silent;
}

std::vector<std::string> SilentPods::commands_for(const PodServers& servers) const {
  std::vector<std::string> out;
  for (const auto& [backend, all] : servers) {
    bool none_answers =
        std::ranges::all_of(all, [this](const PodServer& s) { return is_silent(s); });
    for (const PodServer& server : all) {
      bool up = none_answers || !is_silent(server);
      if (up == server.up) continue;
      std::string command = "set server " + backend + "/" + server.name + " health ";
      // Those that come up are first, so that a backend isn't without a server in between.
      if (up) out.insert(out.begin(), command + "up");
      if (!up) out.push_back(command + "down");
    }
  }
  return out;
}

}  // namespace kubus::ingress::visitors
