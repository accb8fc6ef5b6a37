// The files of a volume with generated content (ConfigMaps, Secrets, tokens, labels). All change at
// once: containers see links into ..data, itself a link to the directory of the current version.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::kubelet {

struct VolumeFile {
  std::string content;
  int mode = 0644;
  int64_t owner = 0;  // user ID
};
using VolumeFiles = std::map<std::string, VolumeFile>;  // by path, relative to the volume

// Whether the path is relative and has no part "..".
bool stays_inside(const std::string& path);
// Makes `dir` hold exactly these files, with that group (nullopt: root's). Writes nothing if it
// does already.
Status write_files(const std::string& dir, const VolumeFiles& files, std::optional<int64_t> group);
// Prepares a mount at the path `inside` of such a volume: the directories on the way become real
// ones with links to their files, because a mount point in a version would go with that version.
Status keep_directories(const std::string& volume, const std::string& inside);

}  // namespace kubus::kubelet
