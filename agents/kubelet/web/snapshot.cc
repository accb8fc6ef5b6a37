#include "agents/kubelet/web/snapshot.h"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "agents/kubelet/node/usage.h"
#include "agents/kubelet/pods/units.h"

namespace kubus::kubelet {
namespace {

int64_t boot_time() {
  std::ifstream in("/proc/stat");
  int64_t seconds = 0;
  for (std::string word; in >> word;) {
    if (word == "btime" && in >> seconds) break;
  }
  return seconds * kSecond;
}

std::string device_name(const std::string& numbers) {
  std::error_code code;
  auto target = std::filesystem::read_symlink("/sys/dev/block/" + numbers, code);
  return code ? numbers : ("/dev" / target.filename()).string();
}

void measure_pods(const std::string& cgroups, NodeSnapshot* out) {
  std::set<std::string> ids;
  for (const PodSnapshot& pod : out->pods) {
    for (const ContainerSnapshot& c : pod.containers) ids.insert(c.id);
  }
  auto found = read_cgroups(cgroups, ids);
  for (PodSnapshot& pod : out->pods) {
    std::erase_if(pod.containers, [&](const auto& c) { return !found.contains(c.id); });
    for (ContainerSnapshot& c : pod.containers) {
      c.cgroup = found[c.id];
      for (const auto& [numbers, counts] : c.cgroup.disks) out->devices[numbers];
      if (!pod.host_network && pod.interfaces.empty() && c.cgroup.pid != 0)
        pod.interfaces = read_interfaces("/proc/" + std::to_string(c.cgroup.pid) + "/net/dev");
    }
  }
  std::erase_if(out->pods, [](const PodSnapshot& pod) { return pod.containers.empty(); });
  for (auto& [numbers, name] : out->devices) name = device_name(numbers);
}

void measure_files(Gauges& gauges, const Identity& identity, NodeSnapshot* out) {
  for (PodSnapshot& pod : out->pods) {
    for (ContainerSnapshot& c : pod.containers) {
      if (!c.name.empty()) c.logs = gauges.files_below(identity.log_dir(pod.uid) + "/" + c.name);
    }
  }
}

void add_memory(const CgroupStats& part, CgroupStats* total) {
  for (auto field : {&CgroupStats::memory, &CgroupStats::working_set, &CgroupStats::rss,
                     &CgroupStats::cache, &CgroupStats::mapped, &CgroupStats::swap,
                     &CgroupStats::faults, &CgroupStats::major_faults, &CgroupStats::processes})
    total->*field += part.*field;
}

}  // namespace

void CpuHistory::complete(NodeSnapshot* snapshot) {
  constexpr int64_t kShortestWindow = 5 * kSecond;
  Sample now{snapshot->at, {}};
  bool renew = std::abs(now.at - newer_.at) >= kShortestWindow;
  if (renew) older_ = std::move(newer_);
  auto rate = [&](const std::string& id, uint64_t cpu_ns, int64_t started_at) -> uint64_t {
    now.cpu_ns[id] = cpu_ns;
    auto before = older_.cpu_ns.find(id);
    bool known = before != older_.cpu_ns.end();
    uint64_t used = cpu_ns - std::min(cpu_ns, known ? before->second : 0);
    int64_t time = now.at - (known ? older_.at : started_at);
    if (time <= 0) return 0;
    return static_cast<uint64_t>(static_cast<double>(used) / static_cast<double>(time) * kSecond);
  };
  snapshot->nano_cores = rate("", snapshot->cpu_ns, snapshot->booted_at);
  std::map<std::string, PodTime> pods;
  for (PodSnapshot& pod : snapshot->pods) {
    PodTime &before = pods_[pod.uid], &time = pods[pod.uid];
    time.total_ns = before.total_ns;
    for (ContainerSnapshot& c : pod.containers) {
      c.nano_cores = rate(c.id, c.cgroup.cpu_ns, c.started_at);
      pod.nano_cores += c.nano_cores;
      time.total_ns += c.cgroup.cpu_ns - std::min(c.cgroup.cpu_ns, before.counted_ns[c.id]);
      time.counted_ns[c.id] = c.cgroup.cpu_ns;
      add_memory(c.cgroup, &pod.total);
    }
    pod.total.cpu_ns = time.total_ns;
  }
  pods_ = std::move(pods);
  if (renew) newer_ = std::move(now);
}

SnapshotTaker::SnapshotTaker(bus::Ports ports, Edges edges, Identity identity, Machine machine)
    : ports_(ports),
      edges_(std::move(edges)),
      identity_(std::move(identity)),
      machine_(std::move(machine)) {}

void SnapshotTaker::take(Done done) {
  waiting_.push_back(std::move(done));
  if (waiting_.size() > 1) return;
  edges_.runtime.image_directory(lifetime_.bind([this](const Result<std::string>& found) {
    edges_.runtime.usage(
        identity_.labels(),
        lifetime_.bind([this, dir = found ? *found : ""](const Result<std::vector<Usage>>& usage) {
          measure(usage, dir);
        }));
  }));
}

void SnapshotTaker::measure(const Result<std::vector<Usage>>& usage, const std::string& image_dir) {
  auto out = std::make_shared<NodeSnapshot>();
  out->name = identity_.node;
  out->machine = machine_;
  out->at = ports_.clock.wall_ns();
  out->pods = edges_.pods();
  out->incomplete = !usage;
  std::map<std::string, FileUse> files;
  for (size_t i = 0; usage && i < usage->size(); ++i) {
    const Usage& u = (*usage)[i];
    files[u.container_id] = {static_cast<int64_t>(u.disk_bytes), static_cast<int64_t>(u.inodes)};
  }
  for (PodSnapshot& pod : out->pods) {
    for (ContainerSnapshot& c : pod.containers) c.own_files = files[c.id];
  }
  auto work = [out, image_dir, cgroups = edges_.cgroups, gauges = edges_.gauges,
               identity = identity_] {
    UsageSample node = read_node_usage(out->at);
    out->cpu_ns = node.node_cpu_ns;
    out->working_set = node.node_memory_bytes;
    measure_pods(cgroups, out.get());
    out->booted_at = boot_time();
    out->interfaces = read_interfaces("/proc/net/dev");
    if (!gauges) return;
    out->gauges = gauges->read(image_dir);
    measure_files(*gauges, identity, out.get());
  };
  ports_.workers.run("snapshot", std::move(work), lifetime_.bind([this, out] {
    history_.complete(out.get());
    for (const Done& done : std::exchange(waiting_, {})) done(*out);
  }));
}

}  // namespace kubus::kubelet
