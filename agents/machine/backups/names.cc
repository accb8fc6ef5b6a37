#include "agents/machine/backups/names.h"

#include <fnmatch.h>

#include <algorithm>
#include <cctype>

#include "schemas/lib/codec/scalars.h"

namespace kubus::machine {

Status check_destination(const std::string& destination) {
  size_t end = destination.find_first_of(":,/");
  bool remote = end != std::string::npos && destination[end] == ':' &&
                std::isalnum(static_cast<unsigned char>(destination[0])) != 0 &&
                destination.compare(end, 3, "://") != 0;
  if (remote || destination.starts_with('/')) return {};
  return Error(Code::kBadRequest,
               "--to takes an absolute path, or REMOTE:PATH with a remote of `rclone config`");
}

std::string path_at(const std::string& destination, const std::string& name) {
  // "remote:" is a user's home on some servers, and "remote:/" their root.
  bool home = !destination.starts_with('/') && destination.find(':') + 1 == destination.size();
  return destination + (home || destination.ends_with('/') ? "" : "/") + name;
}

std::string backup_name(std::string_view cluster, int64_t unix_seconds) {
  std::string time = codec::format_time(unix_seconds);
  std::erase_if(time, [](char c) { return c == '-' || c == ':'; });
  return std::string(cluster) + "-" + time + ".kubus";
}

std::vector<std::string> outdated_backups(std::vector<std::string> files, const std::string& saved,
                                          int64_t keep) {
  const std::string cluster = saved.substr(0, saved.rfind('-') + 1);
  const std::string complete = "????????T??????Z.kubus";
  std::sort(files.rbegin(), files.rend());
  std::vector<std::string> out;
  int64_t found = 1;
  for (const std::string& file : files) {
    if (file >= saved || !file.starts_with(cluster)) continue;
    auto is = [&](const std::string& pattern) {
      return ::fnmatch(pattern.c_str(), file.c_str() + cluster.size(), 0) == 0;
    };
    if (is(complete + kIncomplete) || (is(complete) && keep > 0 && ++found > keep))
      out.push_back(file);
  }
  return out;
}

}  // namespace kubus::machine
