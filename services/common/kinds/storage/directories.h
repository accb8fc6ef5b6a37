// The directories that hold the volumes of kubus.io/local on a node. Pure.
#pragma once

#include <boost/json/value.hpp>
#include <filesystem>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/core/v1/persistentvolume_generated.h"
#include "schemas/core/v1/volume_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::storage {

// Of a volume: its node has created its directory. If that is missing, the files are lost.
inline constexpr std::string_view kDirectoryCreated = "kubus.io/directory-created";

struct DirectorySurvey {
  std::set<std::string> unowned;  // directories that no volume refers to
  std::vector<std::string> lost;  // volumes of the node whose directory is missing
};

// Empty: the volume is no directory on a node.
inline std::filesystem::path path_on_node(const Object& volume) {
  const auto* spec = volume.as<core::v1::PersistentVolume>()->spec();
  if (spec == nullptr) return {};
  if (spec->local() != nullptr) return string_of(spec->local()->path());
  return spec->host_path() != nullptr ? string_of(spec->host_path()->path()) : "";
}

// Returns the nodeAffinity of a volume on that node's disk.
inline boost::json::object affinity_to(const Object& node) {
  namespace json = boost::json;
  std::string hostname(node.label(kHostname).value_or(node.name()));
  json::object requirement{
      {"key", kHostname}, {"operator", "In"}, {"values", json::array{hostname}}};
  json::object term{{"matchExpressions", json::array{std::move(requirement)}}};
  return {{"required", {{"nodeSelectorTerms", json::array{std::move(term)}}}}};
}

// `directories`: the names in the directory for volumes on `node`.
inline DirectorySurvey survey_directories(const std::set<std::string>& directories,
                                          const std::vector<Object>& volumes,
                                          std::string_view node) {
  DirectorySurvey out{directories, {}};
  for (const Object& volume : volumes) {
    std::string name(volume.name());
    out.unowned.erase(name);
    bool found = directories.contains(name);
    // Any part counts: the state directory may have moved, and a volume may be a subdirectory.
    for (const std::filesystem::path& part : path_on_node(volume)) {
      out.unowned.erase(part.string());
      found = found || directories.contains(part.string());
    }
    if (!found && !volume.terminating() && volume.annotation(kDirectoryCreated) &&
        volume.label(kHostname) == node)
      out.lost.push_back(name);
  }
  return out;
}

}  // namespace kubus::storage
