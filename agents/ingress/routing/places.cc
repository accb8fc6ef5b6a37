#include "agents/ingress/routing/places.h"

#include <algorithm>

namespace kubus::ingress {
namespace {

using Path = HttpMatch::Path;

// Whether the requests for the place can have the path of the match.
bool reaches(const HttpMatch& match, PathMatch place, const std::string& path) {
  if (match.type == Path::kPattern) return true;
  if (match.type == Path::kExact) return place == PathMatch::kExact && match.path == path;
  if (match.path == "/" || match.path == path) return true;
  return path.starts_with(match.path) && path[match.path.size()] == '/';
}

}  // namespace

void add_host(const Host& host, std::vector<HttpMatch> matches, const Places& taken,
              Entrance* entrance, Model* to) {
  std::sort(matches.begin(), matches.end());
  Places places{{PathMatch::kPrefix, "/"}};
  for (const HttpMatch& m : matches) {
    if (m.type != Path::kPattern)
      places.emplace(m.type == Path::kExact ? PathMatch::kExact : PathMatch::kPrefix, m.path);
  }
  for (const auto& [type, path] : places) {
    if (taken.contains({type, path})) continue;
    // If the conditions of one match don't hold, the next one counts.
    std::vector<Option> options;
    for (const HttpMatch& m : matches) {
      if (!reaches(m, type, path)) continue;
      // Rules with conditions can have the same path.
      std::string number = m.conditions.empty() ? "" : "#" + std::to_string(m.rule + 1);
      std::string details = std::to_string(host.port) + (m.type == Path::kExact ? " exact" : "");
      for (const Condition& c : m.conditions) details += " " + c.name + "=" + c.value;
      uint64_t rule = add_rule(m.object, host.name, m.path + number, details, &to->rules);
      for (Option option : m.options) {
        option.rule = rule;
        option.conditions.insert(option.conditions.begin(), m.conditions.begin(),
                                 m.conditions.end());
        options.push_back(std::move(option));
      }
      if (m.conditions.empty()) break;
    }
    std::string backend = kNoBackend;
    uint64_t rule = 0;
    if (!options.empty() && options[0].conditions.empty()) {
      backend = options[0].backend;
      rule = options[0].rule;
    } else if (!options.empty()) {
      backend = "choice/" + std::to_string(to->choices.size());
      to->choices[backend] = std::move(options);
    }
    entrance->routes.push_back({.host = host.name,
                                .match = type,
                                .path = path,
                                .backend = backend,
                                .port = host.port,
                                .rule = rule});
  }
}

}  // namespace kubus::ingress
