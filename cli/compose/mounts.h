// The entries of a service's `volumes`, and their mounts in its container. Private to this folder.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "cli/compose/service.h"

namespace kubus::cli::compose {

inline constexpr const char* kClaimSize = "10Gi";

// A volume entry in its long form.
struct Mount {
  std::string type, source, target, subpath;
  bool read_only = false;
  std::string size;  // of a tmpfs
  std::string propagation;
  bool copy = true;  // an empty volume gets the image's files
};

// Of several entries for one path, the last counts. `volumes` may be null.
std::vector<std::pair<const Node*, Mount>> read_mounts(const Node* volumes, Report* report);
std::string normal_path(const std::string& path);
bool is_mounted(const Service& s, const std::string& target);
// Mounts a volume and returns its name. `wish` "": any name.
std::string mount(Service& s, const Node& at, const std::string& wish, boost::json::object volume,
                  const Mount& m);
boost::json::object claim_manifest(const std::string& name, const std::string& size);

// Whether programs expect to lose their files at this path, as in /tmp. A volume without a name is
// then disposable, unless the service keeps it.
bool is_temporary_folder(std::string_view path);
// Mounts an anonymous volume or one of the image: a folder for each replica, or an emptyDir.
void add_unnamed_volume(Service& s, const Node& at, const Mount& m);

// Whether a relative path travels with the release, instead of naming a folder of a machine.
bool should_send_files(const Service& s, const Mount& m);
// Mounts a copy of its files. An error has the sentences that say why not, and what to write.
Status send_files(Service& s, const Node& at, const Mount& m);

}  // namespace kubus::cli::compose
