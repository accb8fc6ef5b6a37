#include "agents/kubelet/node/machine.h"

#include <sys/statvfs.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <sstream>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/quantity.h"
#include "services/common/host/os/files.h"
#include "services/common/host/system/distribution.h"

namespace kubus::kubelet {
namespace {

std::string read_word(const std::string& path) {
  std::istringstream words(read_or_empty(path));
  std::string out;
  words >> out;
  return out;
}

std::string architecture_of(const std::string& machine) {
  if (machine == "x86_64") return "amd64";
  return machine == "aarch64" ? "arm64" : machine;
}

}  // namespace

int64_t allocatable_cpu_milli(const Machine& machine) {
  int64_t all = int64_t{machine.cpus} * 1000;
  return std::max<int64_t>(all - machine.reserved.cpu_milli.value_or(all / 20), 0);
}

int64_t allocatable_memory_bytes(const Machine& machine) {
  constexpr int64_t kMinKept = int64_t{100} << 20, kMaxKept = int64_t{1} << 30;
  int64_t kept = machine.reserved.memory_bytes.value_or(
      std::clamp(machine.memory_bytes / 20, kMinKept, kMaxKept));
  for (const auto& [size, bytes] : machine.huge_pages) kept += bytes;
  return std::max<int64_t>(machine.memory_bytes - kept, 0);
}

int64_t allocatable_disk_bytes(const Machine& machine) {
  if (!machine.reserved.disk_bytes) return machine.disk_bytes / 10 * 9;
  return std::max<int64_t>(machine.disk_bytes - *machine.reserved.disk_bytes, 0);
}

Status check_reserved(const Machine& m) {
  auto in_mib = [](int64_t bytes) { return std::to_string(bytes >> 20) + "Mi"; };
  auto too_much = [](const std::string& reserved, const std::string& capacity) {
    return Error(Code::kBadRequest, "with --system-reserved and --kube-reserved, " + reserved +
                                        " leaves nothing for Pods: the node has " + capacity);
  };
  const nodes::Reserved& r = m.reserved;
  if (r.cpu_milli && allocatable_cpu_milli(m) == 0)
    return too_much("cpu=" + Quantity::of_milli(*r.cpu_milli).str(), std::to_string(m.cpus));
  if (r.memory_bytes && allocatable_memory_bytes(m) == 0)
    return too_much("memory=" + in_mib(*r.memory_bytes), in_mib(m.memory_bytes));
  if (r.disk_bytes && allocatable_disk_bytes(m) == 0)
    return too_much("ephemeral-storage=" + in_mib(*r.disk_bytes), in_mib(m.disk_bytes));
  return {};
}

Machine read_machine(const std::string& state_dir) {
  Machine out;
  utsname system{};
  if (::uname(&system) == 0) {
    out.hostname = system.nodename;
    out.kernel = system.release;
    out.architecture = architecture_of(system.machine);
  }
  out.os_image = os_release_value("PRETTY_NAME");
  out.machine_id = read_word("/etc/machine-id");
  out.boot_id = read_word("/proc/sys/kernel/random/boot_id");
  out.system_uuid = read_word("/sys/class/dmi/id/product_uuid");
  out.system_uuid = to_lower(out.system_uuid);
  if (out.system_uuid.empty()) out.system_uuid = out.machine_id;
  out.cpus = static_cast<int>(std::max(1L, ::sysconf(_SC_NPROCESSORS_ONLN)));
  out.memory_bytes = static_cast<int64_t>(::sysconf(_SC_PHYS_PAGES)) * ::sysconf(_SC_PAGESIZE);
  out.huge_pages = read_huge_pages();
  struct statvfs disk {};
  if (::statvfs(state_dir.c_str(), &disk) == 0)
    out.disk_bytes = static_cast<int64_t>(disk.f_blocks) * static_cast<int64_t>(disk.f_frsize);
  return out;
}

}  // namespace kubus::kubelet
