// The refusal to restore a claim that Pods use. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::backups {

// `pods` must not be empty. After `compose stop`, they keep their mounts and can start at any time.
inline Error claim_in_use(const std::vector<Object>& pods) {
  constexpr const char *kProject = "kubus.io/compose-project",
                       *kService = "kubus.io/compose-service";
  const Object& first = pods.front();
  std::string text = "it is in use by Pod " + std::string(first.name());
  const auto project = first.label(kProject);
  std::set<std::string_view> services;
  for (const Object& pod : pods) {
    // The Pods of `compose run` have the label SERVICE.run.
    if (auto name = pod.label(kService); name && project && pod.label(kProject) == project)
      services.insert(name->substr(0, name->find('.')));
  }
  if (services.empty()) return Error(Code::kConflict, text + "; stop that first");
  text += ", even if its service is stopped; in the project's folder, run `kubus compose down";
  for (std::string_view service : services) text.append(" ").append(service);
  text.append(" -p ").append(*project).append(" -n ").append(first.ns());
  return Error(Code::kConflict, text + "`, which keeps the volumes");
}

}  // namespace kubus::backups
