#include "agents/proxy/ipvs/draining.h"

#include <fmt/format.h>

#include <charconv>
#include <set>
#include <sstream>

namespace kubus::proxy {
namespace {

// "0A600009:0050" → "10.96.0.9:80"; "" for other forms.
std::string decimal_place(const std::string& hex) {
  constexpr size_t kColon = 8;
  if (hex.size() != kColon + 5 || hex[kColon] != ':') return "";
  uint32_t a = 0, port = 0;
  std::from_chars(hex.data(), hex.data() + kColon, a, 16);
  std::from_chars(hex.data() + kColon + 1, hex.data() + hex.size(), port, 16);
  return fmt::format("{}.{}.{}.{}:{}", a >> 24, a >> 16 & 255, a >> 8 & 255, a & 255, port);
}

// Appends the deletions of what the kernel has and the lines don't add.
void delete_others(const KernelServers& kernel, std::vector<std::string>* lines) {
  std::set<std::string> added;  // lines without their verb and options
  for (const std::string& line : *lines) {
    size_t options = line.find(line.starts_with("-A") ? " -s " : " -m ");
    added.insert(line.substr(0, options).substr(2));
  }
  for (const auto& [server, endpoints] : kernel) {
    for (const auto& [endpoint, state] : endpoints) {
      std::string key = fmt::format(" {} -r {}", server, endpoint);
      if (!added.count(key)) lines->push_back("-d" + key);
    }
    if (!added.count(" " + server)) lines->push_back("-D " + server);
  }
}

}  // namespace

KernelServers parse_kernel_servers(const std::string& text) {
  static const std::map<std::string, std::string> kOptions = {
      {"TCP", "-t "}, {"UDP", "-u "}, {"SCTP", "--sctp-service "}};
  KernelServers out;
  std::string server;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string kind, hex, method;
    int weight = 0, active = 0, inactive = 0;
    words >> kind >> hex >> method >> weight >> active >> inactive;
    std::string place = decimal_place(hex);
    if (kind != "->") {
      server = kOptions.count(kind) && !place.empty() ? kOptions.at(kind) + place : "";
      if (!server.empty()) out[server];
    } else if (!server.empty() && !place.empty()) {
      out[server][place] = {weight, active + inactive};
    }
  }
  return out;
}

std::vector<std::string> keeping_connections(const std::vector<std::string>& lines,
                                             const KernelServers& kernel) {
  std::vector<std::string> all = lines, out;
  if (!all.empty() && all.front() == "-C") {
    all.erase(all.begin());
    delete_others(kernel, &all);
  }
  for (std::string& line : all) {
    bool drains = line.find(" -u ") == std::string::npos;
    if (drains && line.starts_with("-D")) continue;
    if (drains && line.starts_with("-d")) line = "-e" + line.substr(2) + " -m -w 0";
    out.push_back(std::move(line));
  }
  return out;
}

std::vector<std::string> deletions_of_drained(const KernelServers& kernel) {
  std::vector<std::string> out;
  for (const auto& [server, endpoints] : kernel) {
    size_t left = endpoints.size();
    for (const auto& [endpoint, state] : endpoints) {
      if (state.weight > 0 || state.connections > 0) continue;
      out.push_back(fmt::format("-d {} -r {}", server, endpoint));
      --left;
    }
    if (left == 0) out.push_back("-D " + server);
  }
  return out;
}

bool is_draining(const KernelServers& kernel) {
  for (const auto& [server, endpoints] : kernel) {
    for (const auto& [endpoint, state] : endpoints) {
      if (state.weight == 0 && state.connections > 0) return true;
    }
  }
  return false;
}

}  // namespace kubus::proxy
