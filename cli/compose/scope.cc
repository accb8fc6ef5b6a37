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
  if (out.is_whole()) {
    for (const auto& [given, node] : project.services().members)
      out.services.push_back(service_name(given));
  }
  std::set<std::string> of_deleted, of_spared;  // keys of `volumes`
  for (const Node* services : {&project.services(), &project.inactive}) {
    for (const auto& [given, node] : services->members) {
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
    const std::string claim = claim_name(project, definition, key);
    const bool is_mounted_by_deleted = of_deleted.contains(key);
    const bool is_mounted_by_spared = of_spared.contains(key);
    if (out.is_whole()) {
      (is_mounted_by_spared && !is_mounted_by_deleted ? out.idle_claims : out.claims).insert(claim);
    } else if (is_mounted_by_deleted && !is_mounted_by_spared) {
      out.claims.insert(claim);
    }
  }
  return out;
}

}  // namespace kubus::cli::compose
