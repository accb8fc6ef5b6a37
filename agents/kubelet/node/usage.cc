#include "agents/kubelet/node/usage.h"

#include <unistd.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <fstream>
#include <sstream>

#include "agents/kubelet/node/gauges.h"
#include "agents/kubelet/pods/model.h"
#include "agents/kubelet/pods/units.h"
#include "bus/kit/reports.h"
#include "schemas/lib/base/lookup.h"

namespace kubus::kubelet {
namespace {

namespace json = boost::json;

constexpr int64_t kMillisecond = 1'000'000;
// CPU usage is averaged over this time, if there are samples that old. Older ones are dropped, and
// a pause of kOldest starts a new series.
constexpr int64_t kWindow = 10 * kSecond, kOldest = 60 * kSecond;
constexpr int64_t kBetweenKept = 5 * kSecond, kShortest = kSecond * 9 / 10;
constexpr bus::Duration kRetry = std::chrono::seconds(1);
constexpr size_t kMaxWaiting = 64;
constexpr int kIdle = 4, kWaiting = 5, kGuest = 9;  // columns of /proc/stat

// All CPU time except idle time; guests' time is included in the other columns.
uint64_t node_cpu_ns() {
  std::ifstream in("/proc/stat");
  std::string line;
  std::getline(in, line);
  std::istringstream words(line);
  std::string name;
  words >> name;
  uint64_t ticks = 0, each = 0;
  for (int column = 1; column < kGuest && words >> each; ++column) {
    if (column != kIdle && column != kWaiting) ticks += each;
  }
  auto per_second = static_cast<uint64_t>(::sysconf(_SC_CLK_TCK));
  return ticks * (static_cast<uint64_t>(kSecond) / per_second);
}

// Returns the first earlier measurement of a container; nullptr: it is too new.
const Usage* first_of(const std::vector<UsageSample>& past, const Usage& now) {
  for (const UsageSample& sample : past) {
    for (const Usage& u : sample.containers) {
      if (u.container_id == now.container_id && now.at - u.at >= kShortest / 2) return &u;
    }
  }
  return nullptr;
}

}  // namespace

int64_t cpu_milli_between(uint64_t before, uint64_t now, int64_t time) {
  if (time <= 0 || now <= before) return 0;
  return static_cast<int64_t>(static_cast<double>(now - before) * 1000 / static_cast<double>(time));
}

UsageSample read_node_usage(int64_t now) {
  Gauge memory = read_memory();
  UsageSample out;
  out.at = now;
  out.node_cpu_ns = node_cpu_ns();
  out.node_memory_bytes = static_cast<uint64_t>(memory.total - memory.available);
  return out;
}

json::object usage_report(const std::vector<UsageSample>& past, const UsageSample& now) {
  struct Pod {
    int64_t window = 0;
    json::array containers;
  };
  std::map<std::pair<std::string, std::string>, Pod> pods;
  for (const Usage& u : now.containers) {
    if (u.memory_bytes == 0) continue;  // the container has ended
    Pod& pod = pods[{value_or_empty(u.labels, kPodNamespace), value_or_empty(u.labels, kPodName)}];
    json::object c{{"name", value_or_empty(u.labels, kContainerName)},
                   {"memoryBytes", u.memory_bytes}};
    if (const Usage* old = first_of(past, u)) {
      c["cpuMilli"] = cpu_milli_between(old->cpu_ns, u.cpu_ns, u.at - old->at);
      pod.window = std::max(pod.window, u.at - old->at);
    }
    pod.containers.push_back(std::move(c));
  }
  json::array list;
  for (auto& [name, pod] : pods) {
    list.push_back(json::object{{"namespace", name.first},
                                {"name", name.second},
                                {"windowMs", pod.window / kMillisecond},
                                {"containers", std::move(pod.containers)}});
  }
  const UsageSample& before = past.front();
  json::object node{
      {"cpuMilli", cpu_milli_between(before.node_cpu_ns, now.node_cpu_ns, now.at - before.at)},
      {"memoryBytes", now.node_memory_bytes},
      {"windowMs", (now.at - before.at) / kMillisecond}};
  return {{"atMs", now.at / kMillisecond}, {"node", std::move(node)}, {"pods", std::move(list)}};
}

void drop_unneeded(int64_t now, std::vector<UsageSample>* past) {
  std::erase_if(*past, [&](const UsageSample& s) { return now - s.at > kOldest || s.at > now; });
  while (past->size() > 1 && now - (*past)[1].at >= kWindow) past->erase(past->begin());
}

UsageReporter::UsageReporter(bus::Ports ports, kit::Client& client, Runtime& runtime,
                             std::string node, Labels labels)
    : ports_(ports), client_(client), runtime_(runtime), labels_(std::move(labels)) {
  subscription_ =
      ports_.bus.subscribe(bus::Pattern::given(client_.subjects().stats("kubelet", node).str()),
                           [this](bus::Message m) { on_request(m); });
}

// Only the components that may request statistics can receive the answer.
void UsageReporter::on_request(const bus::Message& message) {
  const bus::Subjects& subjects = client_.subjects();
  bool known = subjects.reply_belongs_to(message.reply, "gateway") ||
               subjects.reply_belongs_to(message.reply, "controllers") ||
               subjects.reply_belongs_to(message.reply, "admin");
  if (!known || waiting_.size() >= kMaxWaiting) return;
  waiting_[message.reply] = kit::expects_json(message.payload.view());
  if (!looking_ && !timer_) look();
}

void UsageReporter::look() {
  timer_.reset();
  looking_ = true;
  UsageSample sample = read_node_usage(ports_.clock.wall_ns());
  runtime_.usage(labels_, lifetime_.bind([this, sample](Result<std::vector<Usage>> containers) {
    on_look(sample, std::move(containers));
  }));
}

void UsageReporter::on_look(UsageSample sample, Result<std::vector<Usage>> containers) {
  looking_ = false;
  if (containers) sample.containers = *std::move(containers);
  // The view of the runtime reports that it is unavailable.
  if (!containers && containers.error().code != Code::kUnavailable)
    ports_.log.warn("usage of containers: " + containers.error().message);
  drop_unneeded(sample.at, &past_);
  if (!past_.empty() && sample.at - past_.front().at >= kShortest) {
    answer(usage_report(past_, sample));
  } else if (!waiting_.empty()) {
    timer_ = ports_.clock.after(kRetry, [this] { look(); });
  }
  if (past_.empty() || sample.at - past_.back().at >= kBetweenKept)
    past_.push_back(std::move(sample));
}

void UsageReporter::answer(const json::value& usage) {
  for (const auto& [to, as_json] : std::exchange(waiting_, {}))
    ports_.bus.publish(bus::Subject::received(to),
                       kit::encode_answer(kit::Report::kUsage, usage, as_json));
}

}  // namespace kubus::kubelet
