// The reports for Prometheus.
#include <fmt/format.h>

#include <array>

#include "agents/kubelet/pods/pod_cgroup.h"
#include "agents/kubelet/web/reports.h"

namespace kubus::kubelet {
namespace {

template <class Nanoseconds>
double in_seconds(Nanoseconds time) {
  return static_cast<double>(time) / 1e9;
}

std::string prometheus_label(std::string_view name, std::string_view value) {
  std::string out = fmt::format("{}=\"", name);
  for (char c : value) {
    if (c == '"' || c == '\\' || c == '\n') out += '\\';
    out += c == '\n' ? 'n' : c;
  }
  return out + '"';
}

// Groups samples by name. Cheaper than the library's families, which copy each label of each one.
class SeriesText {
 public:
  // `at`: the time of the samples in unix nanoseconds; 0: that of the scrape.
  explicit SeriesText(int64_t at) : end_(at == 0 ? "\n" : fmt::format(" {}\n", at / 1'000'000)) {}

  template <class Number>
  void add(std::string_view name, std::string_view help, std::string_view labels, Number value) {
    std::string& text = families_[name];
    auto out = std::back_inserter(text);
    bool counter = name.ends_with("_total") || name.ends_with("_failcnt");
    if (text.empty()) {
      fmt::format_to(out, "# HELP {0} {1}\n# TYPE {0} {2}\n", name, help,
                     counter ? "counter" : "gauge");
    }
    text += name;
    if (!labels.empty()) fmt::format_to(out, "{{{}}}", labels);
    fmt::format_to(out, " {}{}", value, end_);
  }

  std::string text() const {
    std::string out;
    for (const auto& [name, family] : families_) out += family;
    return out;
  }

 private:
  std::string end_;
  std::map<std::string_view, std::string> families_;  // the names are literals
};

struct CgroupSeries {
  const char *name, *help;
  uint64_t CgroupStats::*field;
};

constexpr const char* kCpuHelp = "Processor time used.";
constexpr const char* kWorkingSetHelp = "Memory in use, without inactive cached files.";
constexpr const char* kStartHelp = "Time of the start, in unix seconds.";

// Of containers and Pods.
constexpr auto kMemorySeries = std::to_array<CgroupSeries>({
    {"container_memory_usage_bytes", "Memory in use, with cached files.", &CgroupStats::memory},
    {"container_memory_working_set_bytes", kWorkingSetHelp, &CgroupStats::working_set},
    {"container_memory_rss", "Anonymous memory, in bytes.", &CgroupStats::rss},
    {"container_memory_cache", "Cached files, in bytes.", &CgroupStats::cache},
    {"container_memory_mapped_file", "Mapped files, in bytes.", &CgroupStats::mapped},
    {"container_memory_swap", "Swap in use, in bytes.", &CgroupStats::swap},
});
constexpr auto kContainerSeries = std::to_array<CgroupSeries>({
    {"container_memory_max_usage_bytes", "Peak of the memory in use.", &CgroupStats::peak},
    {"container_memory_failcnt", "Times the memory limit was reached.", &CgroupStats::limit_hits},
    {"container_oom_events_total", "Processes killed for lack of memory.", &CgroupStats::oom_kills},
    {"container_processes", "Number of processes.", &CgroupStats::processes},
    {"container_threads", "Number of threads.", &CgroupStats::threads},
    {"container_spec_cpu_period", "Period of the CPU quota, in µs.", &CgroupStats::period_us},
    {"container_spec_cpu_shares", "CPU shares.", &CgroupStats::shares},
    {"container_spec_memory_limit_bytes", "Memory limit; 0: none.", &CgroupStats::memory_limit},
});
// Of containers with a CPU limit.
constexpr auto kQuotaSeries = std::to_array<CgroupSeries>({
    {"container_spec_cpu_quota", "Processor time per period, in µs.", &CgroupStats::quota_us},
    {"container_cpu_cfs_periods_total", "Periods of the CPU quota.", &CgroupStats::periods},
    {"container_cpu_cfs_throttled_periods_total", "Periods in which the CPU quota was used up.",
     &CgroupStats::throttled_periods},
});

struct PressureSeries {
  const char *waiting, *stalled;
  Counts CgroupStats::*field;
};
constexpr auto kPressureSeries = std::to_array<PressureSeries>({
    {"container_pressure_cpu_waiting_seconds_total", "container_pressure_cpu_stalled_seconds_total",
     &CgroupStats::cpu_pressure},
    {"container_pressure_memory_waiting_seconds_total",
     "container_pressure_memory_stalled_seconds_total", &CgroupStats::memory_pressure},
    {"container_pressure_io_waiting_seconds_total", "container_pressure_io_stalled_seconds_total",
     &CgroupStats::io_pressure},
});

// Dashboards select containers by container!="" and the network of Pods by image!="".
std::string cadvisor_labels(const PodSnapshot& pod, const ContainerSnapshot& c,
                            std::string_view cgroup) {
  return fmt::format("{},{},{},{},{},{}", prometheus_label("container", c.name),
                     prometheus_label("id", cgroup), prometheus_label("image", c.image),
                     prometheus_label("name", c.id), prometheus_label("namespace", pod.ns),
                     prometheus_label("pod", pod.name));
}

void add_cpu_series(const std::string& labels, uint64_t cpu_ns, SeriesText* out) {
  out->add("container_cpu_usage_seconds_total", kCpuHelp, labels + R"(,cpu="total")",
           in_seconds(cpu_ns));
}

void add_network_series(const std::string& labels, const Interfaces& all, SeriesText* out) {
  for (const auto& [name, s] : all) {
    std::string l = labels + "," + prometheus_label("interface", name);
    out->add("container_network_receive_bytes_total", "Bytes received.", l, s.received.bytes);
    out->add("container_network_receive_packets_total", "Packets received.", l, s.received.packets);
    out->add("container_network_receive_errors_total", "Receive errors.", l, s.received.errors);
    out->add("container_network_receive_packets_dropped_total", "Incoming packets dropped.", l,
             s.received.dropped);
    out->add("container_network_transmit_bytes_total", "Bytes sent.", l, s.sent.bytes);
    out->add("container_network_transmit_packets_total", "Packets sent.", l, s.sent.packets);
    out->add("container_network_transmit_errors_total", "Send errors.", l, s.sent.errors);
    out->add("container_network_transmit_packets_dropped_total", "Outgoing packets dropped.", l,
             s.sent.dropped);
  }
}

void add_disk_series(const NodeSnapshot& node, const std::string& labels, const CgroupStats& s,
                     SeriesText* out) {
  for (auto [numbers, counts] : s.disks) {
    std::string l = labels + "," + prometheus_label("device", node.devices.at(numbers));
    out->add("container_fs_reads_bytes_total", "Bytes read.", l, counts["rbytes"]);
    out->add("container_fs_writes_bytes_total", "Bytes written.", l, counts["wbytes"]);
    out->add("container_fs_reads_total", "Reads completed.", l, counts["rios"]);
    out->add("container_fs_writes_total", "Writes completed.", l, counts["wios"]);
  }
}

void add_pressure_series(const std::string& labels, const CgroupStats& s, SeriesText* out) {
  for (const PressureSeries& series : kPressureSeries) {
    for (const auto& [extent, microseconds] : s.*series.field) {
      const double seconds = static_cast<double>(microseconds) / 1e6;
      if (extent == "some")
        out->add(series.waiting, "Time that a process waited.", labels, seconds);
      if (extent == "full") out->add(series.stalled, "Time that all waited.", labels, seconds);
    }
  }
}

void add_container_series(const NodeSnapshot& node, const std::string& labels,
                          const ContainerSnapshot& c, SeriesText* out) {
  const CgroupStats& s = c.cgroup;
  add_cpu_series(labels, s.cpu_ns, out);
  out->add("container_cpu_user_seconds_total", "Processor time in user mode.", labels,
           in_seconds(s.user_ns));
  out->add("container_cpu_system_seconds_total", "Processor time in system mode.", labels,
           in_seconds(s.system_ns));
  for (const CgroupSeries& m : kMemorySeries) out->add(m.name, m.help, labels, s.*m.field);
  for (const CgroupSeries& m : kContainerSeries) out->add(m.name, m.help, labels, s.*m.field);
  if (s.quota_us > 0) {
    for (const CgroupSeries& m : kQuotaSeries) out->add(m.name, m.help, labels, s.*m.field);
    out->add("container_cpu_cfs_throttled_seconds_total", "Time spent waiting for CPU quota.",
             labels, in_seconds(s.throttled_ns));
  }
  for (auto [type, count] : {std::pair("pgfault", s.faults), {"pgmajfault", s.major_faults}}) {
    out->add("container_memory_failures_total", "Page faults.",
             fmt::format(R"({},failure_type="{}",scope="container")", labels, type), count);
  }
  out->add("container_start_time_seconds", kStartHelp, labels, in_seconds(c.started_at));
  out->add("container_last_seen", "Time of this measurement, in unix seconds.", labels,
           in_seconds(node.at));
  add_disk_series(node, labels, s, out);
  add_pressure_series(labels, s, out);
  if (c.name.empty() || node.incomplete) return;
  out->add("container_fs_usage_bytes", "Size of the container's own files, without volumes.",
           labels, c.own_files.bytes);
  out->add("container_fs_limit_bytes", "Size of the file system with the container's own files.",
           labels, node.gauges.of(Signal::kImageDisk).total);
}

}  // namespace

std::string cadvisor_metrics(const NodeSnapshot& node) {
  SeriesText out(0);
  out.add("machine_cpu_cores", "Number of logical processors.", "", node.machine.cpus);
  out.add("machine_memory_bytes", "Memory of the machine.", "", node.machine.memory_bytes);
  out.add("container_scrape_error", "1 if some series are missing.", "", node.incomplete ? 1 : 0);
  std::string root = cadvisor_labels({}, {}, "/");
  add_cpu_series(root, node.cpu_ns, &out);
  out.add("container_memory_working_set_bytes", kWorkingSetHelp, root, node.working_set);
  add_network_series(root, node.interfaces, &out);
  for (const PodSnapshot& pod : node.pods) {
    std::string whole = cadvisor_labels(pod, {}, pod_cgroup(pod.uid)), sandbox = whole;
    add_cpu_series(whole, pod.total.cpu_ns, &out);
    for (const CgroupSeries& m : kMemorySeries) out.add(m.name, m.help, whole, pod.total.*m.field);
    for (const ContainerSnapshot& c : pod.containers) {
      std::string labels = cadvisor_labels(pod, c, c.cgroup.path);
      add_container_series(node, labels, c, &out);
      if (c.name.empty()) sandbox = labels;
    }
    add_network_series(sandbox, pod.interfaces, &out);
  }
  return out.text();
}

std::string resource_metrics(const NodeSnapshot& node) {
  SeriesText out(node.at);  // metrics-server computes rates from the times
  out.add("node_cpu_usage_seconds_total", kCpuHelp, "", in_seconds(node.cpu_ns));
  out.add("node_memory_working_set_bytes", kWorkingSetHelp, "", node.working_set);
  out.add("resource_scrape_error", "1 if some series are missing.", "", node.incomplete ? 1 : 0);
  for (const PodSnapshot& pod : node.pods) {
    std::string whole =
        prometheus_label("namespace", pod.ns) + "," + prometheus_label("pod", pod.name);
    out.add("pod_cpu_usage_seconds_total", kCpuHelp, whole, in_seconds(pod.total.cpu_ns));
    out.add("pod_memory_working_set_bytes", kWorkingSetHelp, whole, pod.total.working_set);
    for (const ContainerSnapshot& c : pod.containers) {
      if (c.name.empty()) continue;
      std::string labels = prometheus_label("container", c.name) + "," + whole;
      out.add("container_cpu_usage_seconds_total", kCpuHelp, labels, in_seconds(c.cgroup.cpu_ns));
      out.add("container_memory_working_set_bytes", kWorkingSetHelp, labels, c.cgroup.working_set);
      out.add("container_start_time_seconds", kStartHelp, labels, in_seconds(c.started_at));
    }
  }
  return out.text();
}

std::string probe_metrics(const std::vector<PodSnapshot>& pods, const Prober& prober) {
  SeriesText out(0);
  for (const PodSnapshot& pod : pods) {
    for (const ContainerSnapshot& c : pod.containers) {
      for (const auto& [kind, results] : prober.results({pod.uid, c.name})) {
        std::string labels = fmt::format(
            "{},{},{},{},{}", prometheus_label("container", c.name),
            prometheus_label("namespace", pod.ns), prometheus_label("pod", pod.name),
            prometheus_label("pod_uid", pod.uid), prometheus_label("probe_type", name_of(kind)));
        for (auto [result, count] : {std::pair("failed", results.failed),
                                     {"successful", results.successful},
                                     {"unknown", results.unknown}}) {
          out.add("prober_probe_total", "Probes since the container's start.",
                  labels + "," + prometheus_label("result", result), count);
        }
      }
    }
  }
  return out.text();
}

std::string volume_metrics(const VolumeUses& volumes) {
  SeriesText out(0);
  for (const auto& [claim, use] : volumes) {
    std::string l = prometheus_label("namespace", claim.first) + "," +
                    prometheus_label("persistentvolumeclaim", claim.second);
    out.add("kubelet_volume_stats_capacity_bytes", "Size of the file system.", l, use.capacity);
    out.add("kubelet_volume_stats_available_bytes", "Room that is left.", l, use.available);
    out.add("kubelet_volume_stats_used_bytes", "Room in use.", l, use.used);
    out.add("kubelet_volume_stats_inodes", "Inodes of the file system.", l, use.inodes);
    out.add("kubelet_volume_stats_inodes_free", "Inodes that are left.", l, use.inodes_free);
    out.add("kubelet_volume_stats_inodes_used", "Inodes in use.", l, use.inodes_used);
  }
  return out.text();
}

}  // namespace kubus::kubelet
