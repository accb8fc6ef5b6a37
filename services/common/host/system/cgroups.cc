#include "services/common/host/system/cgroups.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "services/common/host/os/files.h"

namespace kubus {
namespace {

// Cgroups come and go meanwhile, so an error ends only the search of one directory.
void find_cgroups(const std::string& top, const std::string& path, const std::set<std::string>& ids,
                  std::map<std::string, std::string>* out) {
  constexpr int kMaxDepth = 8;
  std::error_code code, ignored;
  for (std::filesystem::directory_iterator at(top + path, code), end; !code && at != end;
       at.increment(code)) {
    if (!at->is_directory(ignored)) continue;
    std::string name = at->path().filename().string(), id = container_id_in(name);
    if (name.starts_with("crio-conmon-")) continue;  // the monitor of the container with that id
    std::string below = path;
    below.append("/").append(name);
    if (ids.contains(id)) {
      (*out)[id] = below;
    } else if (std::ranges::count(below, '/') < kMaxDepth) {
      find_cgroups(top, below, ids, out);
    }
  }
}

}  // namespace

Cgroups find_controllers(const std::string& mount) {
  Cgroups out;
  std::ifstream listed(mount + "/cgroup.controllers");
  out.unified = listed.is_open();
  for (std::string name; listed >> name;) out.controllers.insert(name);
  if (out.unified) return out;
  // Version 1 has a directory for each hierarchy, such as "cpu,cpuacct".
  std::error_code code;
  for (std::filesystem::directory_iterator at(mount, code), end; !code && at != end;
       at.increment(code)) {
    if (!exists(at->path() / "cgroup.procs")) continue;
    std::istringstream names(at->path().filename());
    for (std::string name; std::getline(names, name, ',');) out.controllers.insert(name);
  }
  return out;
}

std::string container_id_in(const std::string& cgroups) {
  constexpr size_t kIdLength = 64;  // in hexadecimal digits
  size_t length = 0;
  for (size_t i = 0; i <= cgroups.size(); ++i) {
    if (i < cgroups.size() && std::isxdigit(static_cast<unsigned char>(cgroups[i]))) {
      ++length;
    } else if (length == kIdLength) {
      return cgroups.substr(i - length, length);
    } else {
      length = 0;
    }
  }
  return "";
}

std::map<std::string, std::string> find_containers(const std::string& hierarchy,
                                                   const std::set<std::string>& ids) {
  std::map<std::string, std::string> out;
  if (!ids.empty()) find_cgroups(hierarchy, "", ids, &out);
  return out;
}

ResidentMemory resident_memory(const std::string& cgroup) {
  const auto page_bytes = static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
  ResidentMemory out;
  std::ifstream processes(cgroup + "/cgroup.procs");
  for (int64_t pid = 0; processes >> pid;) {
    uint64_t size = 0, resident = 0, shared = 0;
    std::ifstream(fmt::format("/proc/{}/statm", pid)) >> size >> resident >> shared;
    out.bytes += resident * page_bytes;
    out.anonymous_bytes += (resident - std::min(resident, shared)) * page_bytes;
  }
  return out;
}

}  // namespace kubus
