#include "agents/proxy/steering.h"

#include <fmt/format.h>

#include <sstream>

#include "services/common/host/interface/machine_watch.h"

namespace kubus::proxy {
namespace {

// After this line, each frontend has a line with its Service and its single values. A line for
// each element of its lists follows, which begins with the name of the list.
constexpr std::string_view kFrontendsFormat = "frontends 1\n";
constexpr const char* kNoValue = "-";

bool read_frontend(std::istream& words, Frontend* f) {
  bool has_outside = false, v6 = false;
  words >> f->address >> f->protocol >> f->port >> f->served_elsewhere >> f->hides_pods >>
      f->affinity >> has_outside >> v6;
  if (f->address == kNoValue) f->address.clear();
  if (f->protocol == kNoValue) f->protocol.clear();
  if (has_outside) f->outside.emplace();
  if (v6) f->family = ip::Family::kV6;
  return bool(words);
}

bool read_element(const std::string& list, std::istream& words, Frontend* f) {
  if (list == "source") return bool(words >> f->sources.emplace_back());
  Endpoint e;
  if (!(words >> e.address >> e.port)) return false;
  if (list == "endpoint") f->endpoints.push_back(e);
  if (list == "distant") f->distant.push_back(e);
  if (list == "outside" && f->outside) f->outside->push_back(e);
  return true;
}

}  // namespace

std::vector<Frontend> avoiding(const std::set<ip::Range>& machines,
                               std::vector<Frontend> frontends) {
  if (machines.empty()) return frontends;
  for (Frontend& f : frontends) {
    for (std::vector<Endpoint> living : {f.endpoints, f.distant}) {
      std::erase_if(living, [&](const Endpoint& e) { return agents::is_on(machines, e.address); });
      if (living.empty()) continue;
      f.endpoints = std::move(living);
      break;
    }
  }
  return frontends;
}

std::string to_text(const FrontendsByService& all) {
  std::string out(kFrontendsFormat);
  auto word = [](const std::string& text) { return text.empty() ? kNoValue : text; };
  auto list = [&](const char* name, const std::vector<Endpoint>& endpoints) {
    for (const Endpoint& e : endpoints) out += fmt::format("{} {} {}\n", name, e.address, e.port);
  };
  for (const auto& [service, frontends] : all) {
    for (const Frontend& f : frontends) {
      out += fmt::format("{} {} {} {} {:d} {:d} {} {:d} {:d}\n", service, word(f.address),
                         word(f.protocol), f.port, f.served_elsewhere, f.hides_pods, f.affinity,
                         f.outside.has_value(), f.family == ip::Family::kV6);
      list("endpoint", f.endpoints);
      list("distant", f.distant);
      if (f.outside) list("outside", *f.outside);
      for (const std::string& range : f.sources) out += "source " + range + "\n";
    }
  }
  return out;
}

FrontendsByService frontends_from_text(std::string_view text) {
  if (!text.starts_with(kFrontendsFormat)) return {};
  std::istringstream words{std::string(text.substr(kFrontendsFormat.size()))};
  FrontendsByService out;
  Frontend* last = nullptr;
  for (std::string first; words >> first;) {
    if (first.find('/') != std::string::npos) {
      last = &out[first].emplace_back();
      if (!read_frontend(words, last)) return {};
    } else if (last == nullptr || !read_element(first, words, last)) {
      return {};
    }
  }
  return out;
}

}  // namespace kubus::proxy
