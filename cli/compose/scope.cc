#include "cli/compose/scope.h"

#include <algorithm>

#include "cli/compose/mounts.h"
#include "schemas/lib/base/lookup.h"

namespace kubus::cli::compose {
namespace {

bool is_label_of(const std::vector<std::string>& services, std::string_view label) {
  return std::ranges::any_of(services, [&](const std::string& service) {
    return label == service || label == one_off_label(service);
  });
}

std::set<std::string> mounted_volumes(const Node& service) {
  Report ignored;
  std::set<std::string> out;
  for (const auto& [entry, m] : read_mounts(service.find("volumes"), &ignored)) {
    if (m.type == "volume") out.insert(m.source);
  }
  return out;
}

}  // namespace

bool DownScope::covers(std::string_view label) const {
  return is_label_of(services, label) ||
         (options.remove_orphans && !label.empty() && !spares(label));
}

bool DownScope::spares(std::string_view label) const {
  return is_label_of(spared, label);
}

DownScope scope_of_down(const Project& project, const DownOptions& options) {
  DownScope out{.options = options, .services = options.services};
  std::set<std::string> of_deleted, of_spared;  // keys of `volumes`
  for (const Node* services : {&project.services(), &project.inactive}) {
    for (const auto& [given, node] : services->members) {
      if (out.is_whole()) out.services.push_back(service_name(given));
      const bool is_deleted = is_among(out.services, service_name(given));
      if (!is_deleted) out.spared.push_back(service_name(given));
      (is_deleted ? of_deleted : of_spared).merge(mounted_volumes(node));
    }
  }
  if (!options.volumes) return out;
  for (const std::string& service : out.services)
    out.claims.insert(claim_of_unnamed_volumes(project.name, service));
  const Node* volumes = project.root.find("volumes");
  if (volumes == nullptr) return out;
  for (const auto& [key, definition] : volumes->members) {
    if (is_external(definition)) continue;
    if (out.is_whole() || (of_deleted.contains(key) && !of_spared.contains(key)))
      out.claims.insert(claim_name(project, definition, key));
  }
  return out;
}

}  // namespace kubus::cli::compose
