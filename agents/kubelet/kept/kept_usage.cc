#include "agents/kubelet/kept/kept_usage.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <utility>

#include "agents/kubelet/pods/model.h"
#include "agents/kubelet/pods/units.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

constexpr int64_t kUsageFileSpan = 3600 * kSecond;
constexpr const char* kPressurePrefix = "pressure..";

// As it is on the disk, in the machine's byte order.
struct Measurement {
  uint32_t seconds = 0, cpu_milli = 0;
  uint64_t memory_bytes = 0;

  boost::json::object json() const {
    return {{"cpuMilli", cpu_milli}, {"memoryBytes", memory_bytes}};
  }
};

Status append_measurement(const std::string& path, const Measurement& m) {
  std::error_code code;
  uintmax_t size = std::filesystem::file_size(path, code);
  // A full disk or a power cut may have left a part of one.
  if (!code && size % sizeof m != 0)
    std::filesystem::resize_file(path, size - size % sizeof m, code);
  std::ofstream out(path, std::ios::binary | std::ios::app);
  out.write(reinterpret_cast<const char*>(&m), sizeof m).flush();
  return out ? Status() : errno_error("can't write " + path);
}

// By minute and container. After a restart a minute can have two measurements: the later counts.
using Measurements = std::map<std::pair<uint32_t, std::string>, Measurement>;

Measurements measurements_of(const KeptFiles& files, const std::string& uid, int64_t since,
                             int64_t until) {
  Measurements out;
  for (const auto& [name, file] : files.pods().at(uid).files) {
    KeptName parts = KeptName::of(name);
    if (!name.starts_with("usage.") || parts.start > until || file.kept_at < since) continue;
    std::string bytes = read_or_empty(files.path(uid, name));
    Measurement m;
    for (size_t at = 0; at + sizeof m <= bytes.size(); at += sizeof m) {
      std::memcpy(&m, bytes.data() + at, sizeof m);
      if (m.seconds * kSecond >= since && m.seconds * kSecond <= until)
        out[{m.seconds / 60, parts.container}] = m;
    }
  }
  return out;
}

bool query_selects(const kept::Query& query, const std::string& ns, const std::string& uid,
                   const KeptPod& pod) {
  if (uid == kKeptNode) return query.of_node;
  return !query.of_node && (ns.empty() || pod.ns == ns) && pod.revision > query.after &&
         (query.owner.empty() || std::ranges::count(pod.owners, query.owner) > 0);
}

boost::json::array pressures_of(const KeptFiles& files, const std::string& ns,
                                const kept::Query& query, int64_t since) {
  constexpr size_t kWords = 5;
  boost::json::array out;
  for (const auto& [uid, pod] : files.pods()) {
    if (!query_selects(query, ns, uid, pod)) continue;
    for (const auto& [name, file] : pod.files) {
      if (!name.starts_with(kPressurePrefix) || file.kept_at < since) continue;
      for (const std::string& line : read_lines(files.path(uid, name))) {
        const std::vector<std::string_view> words = split_text(line, ' ');
        if (words.size() != kWords) continue;
        const auto at = leading_integer<int64_t>(words[4]);
        if (at < since / kSecond || at > query.until_ns / kSecond) continue;
        out.push_back(boost::json::object{{"resource", words[0]},
                                          {"name", words[1]},
                                          {"part", leading_integer<int64_t>(words[2])},
                                          {"total", leading_integer<int64_t>(words[3])},
                                          {"at", at}});
      }
    }
  }
  return out;
}

}  // namespace

// The time is last, so a line that a full disk has cut off is outside of every range.
Status record_pressure(KeptFiles& files, const std::string& uid, const PodPressure& pressure,
                       int64_t now) {
  if (!files.pods().contains(uid)) return {};
  const std::string name = kPressurePrefix + std::to_string(now - now % kUsageFileSpan);
  std::ofstream out(files.path(uid, name), std::ios::app);
  out << '\n'
      << pressure.resource << ' ' << pressure.name << ' ' << pressure.part << ' ' << pressure.total
      << ' ' << now / kSecond;
  if (!out.flush()) return errno_error("can't write " + files.path(uid, name));
  files.add_file(uid, name, now);
  return {};
}

Status record_usage(KeptFiles& files, const UsageSample& before, const UsageSample& now) {
  Status out;
  auto add = [&](const std::string& uid, const std::string& container, int64_t cpu,
                 uint64_t memory) {
    if (!files.pods().contains(uid)) return;
    std::string name = KeptName{false, container, now.at - now.at % kUsageFileSpan}.str();
    Measurement m{static_cast<uint32_t>(now.at / kSecond), static_cast<uint32_t>(cpu), memory};
    if (Status s = append_measurement(files.path(uid, name), m); !s) out = s;
    files.add_file(uid, name, now.at);
  };
  int64_t span = now.at - before.at;
  add(kKeptNode, "", cpu_milli_between(before.node_cpu_ns, now.node_cpu_ns, span),
      now.node_memory_bytes);
  for (const Usage& u : now.containers) {
    if (u.memory_bytes == 0) continue;  // the container has ended
    auto old = std::ranges::find(before.containers, u.container_id, &Usage::container_id);
    // A new container has used all its CPU time since the last measurement.
    int64_t cpu = old == before.containers.end() || old->memory_bytes == 0
                      ? cpu_milli_between(0, u.cpu_ns, span)
                      : cpu_milli_between(old->cpu_ns, u.cpu_ns, u.at - old->at);
    add(value_or_empty(u.labels, kPodUid), value_or_empty(u.labels, kContainerName), cpu,
        u.memory_bytes);
  }
  return out;
}

Result<boost::json::object> usage_at(const KeptFiles& files, const std::string& ns,
                                     const kept::Query& query) {
  constexpr int64_t kMaxAge = 75 * kSecond;  // a minute, and the time that a measurement may take
  std::map<std::string, Measurements> found;
  uint32_t last = 0;
  for (const auto& [uid, pod] : files.pods()) {
    // The node's own measurement proves that none of the Pods ran.
    if (uid != kKeptNode && !query_selects(query, ns, uid, pod)) continue;
    found[uid] = measurements_of(files, uid, query.until_ns - kMaxAge, query.until_ns);
    for (const auto& [key, m] : found[uid]) last = std::max(last, m.seconds);
  }
  if (last == 0)
    return Error(Code::kNotFound,
                 "no usage is kept for " + codec::format_time(query.until_ns / kSecond));
  if (query.of_node) return boost::json::object{{"node", found[kKeptNode].rbegin()->second.json()}};
  found.erase(kKeptNode);
  boost::json::array pods;
  for (const auto& [uid, measurements] : found) {
    boost::json::array containers;
    for (const auto& [key, m] : measurements) {
      if (m.seconds == last) containers.emplace_back(m.json()).as_object()["name"] = key.second;
    }
    if (containers.empty()) continue;
    const KeptPod& pod = files.pods().at(uid);
    pods.push_back(boost::json::object{
        {"namespace", pod.ns}, {"name", pod.name}, {"containers", std::move(containers)}});
  }
  return boost::json::object{{"pods", std::move(pods)}};
}

boost::json::object usage_series(const KeptFiles& files, const std::string& ns,
                                 const kept::Query& query, int64_t since_ns) {
  if (query.detailed) return {{"pressures", pressures_of(files, ns, query, since_ns)}};
  struct Sum {
    Measurement all;
    int pods = 0;
  };
  std::map<uint32_t, Sum> minutes;
  for (const auto& [uid, pod] : files.pods()) {
    if (!query_selects(query, ns, uid, pod)) continue;
    uint32_t previous = 0;
    for (const auto& [key, m] : measurements_of(files, uid, since_ns, query.until_ns)) {
      Sum& sum = minutes[key.first];
      sum.all.cpu_milli += m.cpu_milli;
      sum.all.memory_bytes += m.memory_bytes;
      if (std::exchange(previous, key.first) != key.first && !query.of_node) ++sum.pods;
    }
  }
  boost::json::array points;
  for (const auto& [minute, sum] : minutes) {
    boost::json::object& point = points.emplace_back(sum.all.json()).as_object();
    point["minute"] = minute;
    point["pods"] = sum.pods;
  }
  return {{"points", std::move(points)}};
}

}  // namespace kubus::kubelet
