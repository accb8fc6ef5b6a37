#include "agents/kubelet/web/cgroup_stats.h"

#include <algorithm>
#include <fstream>
#include <sstream>

#include "schemas/lib/base/numbers.h"
#include "services/common/host/system/cgroups.h"

namespace kubus::kubelet {
namespace {

constexpr uint64_t kNsPerUs = 1000, kNsPerTick = 10'000'000;

// 0 for "max" and -1, which mean no limit.
uint64_t count_of(std::string_view text) {
  return leading_integer<uint64_t>(text);
}

uint64_t read_count(const std::string& file) {
  std::string word;
  std::ifstream(file) >> word;
  return count_of(word);
}

// Reads lines of "NAME NUMBER".
Counts read_counts(const std::string& file) {
  Counts out;
  std::ifstream in(file);
  for (std::string name, value; in >> name >> value;) out[name] = count_of(value);
  return out;
}

void read_processes(const std::string& dir, CgroupStats* out) {
  std::ifstream in(dir + "/cgroup.procs");
  for (int64_t pid = 0; in >> pid; ++out->processes) {
    if (out->pid == 0) out->pid = pid;
  }
}

// Lines of "8:0 rbytes=1 wbytes=2 …".
void read_unified_disks(const std::string& file, CgroupStats* out) {
  std::ifstream in(file);
  std::string device;
  for (std::string word; in >> word;) {
    size_t equals = word.find('=');
    if (equals == std::string::npos) {
      device = word;
    } else {
      out->disks[device][word.substr(0, equals)] = count_of(word.substr(equals + 1));
    }
  }
}

// Reads lines of "some avg10=0.00 avg60=0.00 avg300=0.00 total=1".
Counts read_pressure(const std::string& file) {
  Counts out;
  std::ifstream in(file);
  for (std::string extent, averages, total;
       in >> extent >> averages >> averages >> averages >> total;)
    out[extent] = count_of(total.substr(total.find('=') + 1));
  return out;
}

void read_unified(const std::string& dir, CgroupStats* out) {
  Counts cpu = read_counts(dir + "/cpu.stat"), memory = read_counts(dir + "/memory.stat");
  Counts events = read_counts(dir + "/memory.events");
  out->cpu_ns = cpu["usage_usec"] * kNsPerUs;
  out->user_ns = cpu["user_usec"] * kNsPerUs;
  out->system_ns = cpu["system_usec"] * kNsPerUs;
  out->periods = cpu["nr_periods"];
  out->throttled_periods = cpu["nr_throttled"];
  out->throttled_ns = cpu["throttled_usec"] * kNsPerUs;
  std::string quota;
  std::ifstream(dir + "/cpu.max") >> quota >> out->period_us;
  out->quota_us = count_of(quota);
  // Weights from 1 to 10,000 stand for shares from 2 to 262,144.
  if (uint64_t weight = read_count(dir + "/cpu.weight"); weight > 0)
    out->shares = 2 + (weight - 1) * 262142 / 9999;
  out->memory = read_count(dir + "/memory.current");
  out->working_set = out->memory - std::min(out->memory, memory["inactive_file"]);
  out->rss = memory["anon"];
  out->cache = memory["file"];
  out->mapped = memory["file_mapped"];
  out->faults = memory["pgfault"];
  out->major_faults = memory["pgmajfault"];
  out->swap = read_count(dir + "/memory.swap.current");
  out->peak = read_count(dir + "/memory.peak");
  out->memory_limit = read_count(dir + "/memory.max");
  out->limit_hits = events["max"];
  out->oom_kills = events["oom_kill"];
  out->threads = read_count(dir + "/pids.current");
  read_unified_disks(dir + "/io.stat", out);
  out->cpu_pressure = read_pressure(dir + "/cpu.pressure");
  out->memory_pressure = read_pressure(dir + "/memory.pressure");
  out->io_pressure = read_pressure(dir + "/io.pressure");
}

// Lines of "8:0 Read 1".
void read_blkio(const std::string& file, const std::string& unit, CgroupStats* out) {
  std::ifstream in(file);
  for (std::string device, operation, value; in >> device >> operation >> value;) {
    if (operation == "Read") out->disks[device]['r' + unit] = count_of(value);
    if (operation == "Write") out->disks[device]['w' + unit] = count_of(value);
  }
}

void read_by_controller(const std::string& root, CgroupStats* out) {
  constexpr uint64_t kUnlimited = uint64_t{1} << 62;
  auto file = [&](const std::string& controller, const char* name) {
    return root + "/" + controller + out->path + "/" + controller + "." + name;
  };
  Counts ticks = read_counts(file("cpuacct", "stat")), cpu = read_counts(file("cpu", "stat"));
  Counts memory = read_counts(file("memory", "stat"));
  out->cpu_ns = read_count(file("cpuacct", "usage"));
  out->user_ns = ticks["user"] * kNsPerTick;
  out->system_ns = ticks["system"] * kNsPerTick;
  out->periods = cpu["nr_periods"];
  out->throttled_periods = cpu["nr_throttled"];
  out->throttled_ns = cpu["throttled_time"];
  out->period_us = read_count(file("cpu", "cfs_period_us"));
  out->quota_us = read_count(file("cpu", "cfs_quota_us"));
  out->shares = read_count(file("cpu", "shares"));
  out->memory = read_count(file("memory", "usage_in_bytes"));
  out->working_set = out->memory - std::min(out->memory, memory["total_inactive_file"]);
  out->rss = memory["total_rss"];
  out->cache = memory["total_cache"];
  out->mapped = memory["total_mapped_file"];
  out->swap = memory["total_swap"];
  out->faults = memory["total_pgfault"];
  out->major_faults = memory["total_pgmajfault"];
  out->peak = read_count(file("memory", "max_usage_in_bytes"));
  uint64_t limit = read_count(file("memory", "limit_in_bytes"));
  out->memory_limit = limit < kUnlimited ? limit : 0;
  out->limit_hits = read_count(file("memory", "failcnt"));
  out->oom_kills = read_counts(file("memory", "oom_control"))["oom_kill"];
  out->threads = read_count(file("pids", "current"));
  read_blkio(file("blkio", "throttle.io_service_bytes"), "bytes", out);
  read_blkio(file("blkio", "throttle.io_serviced"), "ios", out);
}

}  // namespace

std::map<std::string, CgroupStats> read_cgroups(const std::string& root,
                                                const std::set<std::string>& ids) {
  const Cgroups cgroups = find_controllers(root);
  const std::string top = cgroups.hierarchy(root);
  std::map<std::string, CgroupStats> out;
  for (const auto& [id, path] : find_containers(top, ids)) {
    CgroupStats& stats = out[id];
    stats.path = path;
    cgroups.unified ? read_unified(top + path, &stats) : read_by_controller(root, &stats);
    read_processes(top + path, &stats);
    if (!cgroups.lacks_memory()) continue;
    ResidentMemory resident = resident_memory(top + path);
    stats.memory = stats.working_set = resident.bytes;
    stats.rss = resident.anonymous_bytes;
  }
  // The container has ended meanwhile.
  std::erase_if(out, [](const auto& entry) { return entry.second.cpu_ns == 0; });
  return out;
}

Interfaces read_interfaces(const std::string& file) {
  constexpr size_t kMaxInterfaces = 32;
  Interfaces out;
  std::ifstream in(file);
  for (std::string line; out.size() < kMaxInterfaces && std::getline(in, line);) {
    std::ranges::replace(line, ':', ' ');
    std::istringstream words(line);
    std::string name;
    InterfaceStats s;
    uint64_t skipped = 0;
    words >> name >> s.received.bytes >> s.received.packets >> s.received.errors >>
        s.received.dropped >> skipped >> skipped >> skipped >> skipped >> s.sent.bytes >>
        s.sent.packets >> s.sent.errors >> s.sent.dropped;
    // A Pod may name its interfaces, and one name that isn't UTF-8 would fail the entire scrape.
    bool printable = std::ranges::all_of(name, [](char c) { return c > ' ' && c <= '~'; });
    if (words && printable && name != "lo" && !name.starts_with("veth")) out[name] = s;
  }
  return out;
}

}  // namespace kubus::kubelet
