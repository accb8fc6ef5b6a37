// The report /stats/summary.
#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "agents/kubelet/pods/units.h"
#include "agents/kubelet/web/reports.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::kubelet {
namespace {

namespace json = boost::json;

class Summary {
 public:
  explicit Summary(const NodeSnapshot& node) : node_(node), now_(time(node.at)) {}

  json::object all() const {
    json::array pods;
    for (const PodSnapshot& pod : node_.pods) pods.push_back(of_pod(pod));
    return {{"node", of_node()}, {"pods", std::move(pods)}};
  }

 private:
  static std::string time(int64_t ns) { return codec::format_time(ns / kSecond); }

  json::object cpu(uint64_t cpu_ns, uint64_t nano_cores) const {
    return {{"time", now_}, {"usageNanoCores", nano_cores}, {"usageCoreNanoSeconds", cpu_ns}};
  }

  json::object memory(const CgroupStats& s) const {
    json::object out{
        {"time", now_},      {"usageBytes", s.memory}, {"workingSetBytes", s.working_set},
        {"rssBytes", s.rss}, {"pageFaults", s.faults}, {"majorPageFaults", s.major_faults}};
    if (s.memory_limit > 0)
      out["availableBytes"] = s.memory_limit - std::min(s.memory_limit, s.working_set);
    return out;
  }

  // The counters of eth0 are repeated at the top.
  json::object network(const Interfaces& interfaces) const {
    json::object out;
    json::array list;
    for (const auto& [name, s] : interfaces) {
      json::object one{{"name", name},
                       {"rxBytes", s.received.bytes},
                       {"rxErrors", s.received.errors},
                       {"txBytes", s.sent.bytes},
                       {"txErrors", s.sent.errors}};
      if (name == "eth0") out = one;
      list.push_back(std::move(one));
    }
    out["time"] = now_;
    out["interfaces"] = std::move(list);
    return out;
  }

  // `used`: null for all that the file system holds.
  json::object files(bool of_images, const FileUse* used) const {
    const Gauge& bytes = node_.gauges.of(of_images ? Signal::kImageDisk : Signal::kNodeDisk);
    const Gauge& inodes = node_.gauges.of(of_images ? Signal::kImageInodes : Signal::kNodeInodes);
    return {{"time", now_},
            {"availableBytes", bytes.available},
            {"capacityBytes", bytes.total},
            {"usedBytes", used != nullptr ? used->bytes : bytes.total - bytes.available},
            {"inodesFree", inodes.available},
            {"inodes", inodes.total},
            {"inodesUsed", used != nullptr ? used->inodes : inodes.total - inodes.available}};
  }

  json::object of_node() const {
    const Gauge& pids = node_.gauges.of(Signal::kPids);
    auto available = node_.machine.memory_bytes - static_cast<int64_t>(node_.working_set);
    json::object in_use{{"time", now_},
                        {"availableBytes", std::max<int64_t>(available, 0)},
                        {"usageBytes", node_.working_set},
                        {"workingSetBytes", node_.working_set}};
    json::object limits{
        {"time", now_}, {"maxpid", pids.total}, {"curproc", pids.total - pids.available}};
    json::object runtime;
    runtime["imageFs"] = files(true, nullptr);
    return {{"nodeName", node_.name},
            {"startTime", time(node_.booted_at)},
            {"cpu", cpu(node_.cpu_ns, node_.nano_cores)},
            {"memory", std::move(in_use)},
            {"network", network(node_.interfaces)},
            {"fs", files(false, nullptr)},
            {"runtime", std::move(runtime)},
            {"rlimit", std::move(limits)}};
  }

  json::object of_pod(const PodSnapshot& pod) const {
    json::array containers;
    for (const ContainerSnapshot& c : pod.containers) {
      if (c.name.empty()) continue;
      containers.push_back(json::object{{"name", c.name},
                                        {"startTime", time(c.started_at)},
                                        {"cpu", cpu(c.cgroup.cpu_ns, c.nano_cores)},
                                        {"memory", memory(c.cgroup)},
                                        {"rootfs", files(true, &c.own_files)},
                                        {"logs", files(false, &c.logs)}});
    }
    json::object out{{"podRef", {{"name", pod.name}, {"namespace", pod.ns}, {"uid", pod.uid}}},
                     {"startTime", time(pod.started_at)},
                     {"containers", std::move(containers)},
                     {"cpu", cpu(pod.total.cpu_ns, pod.nano_cores)},
                     {"memory", memory(pod.total)}};
    out["process_stats"].emplace_object()["process_count"] = pod.total.processes;
    if (!pod.interfaces.empty()) out["network"] = network(pod.interfaces);
    return out;
  }

  const NodeSnapshot& node_;
  std::string now_;
};

}  // namespace

std::string stats_summary(const NodeSnapshot& node) {
  return json::serialize(Summary(node).all());
}

}  // namespace kubus::kubelet
