#include "agents/kubelet/calls/call_recorder.h"

#include <utility>

#include "bus/call_subjects.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/pods/last_output.h"
#include "services/common/kinds/request_files/answers.h"

namespace kubus::kubelet {

CallRecorder::CallRecorder(bus::Ports ports, bus::Subjects subjects, std::string node,
                           requests::Appender files)
    : ports_(ports),
      subjects_(std::move(subjects)),
      node_(std::move(node)),
      files_(std::make_shared<requests::Appender>(std::move(files))) {}

CallRecorder::~CallRecorder() {
  requests::Appender own(files_->dir(), UINT64_MAX);  // a worker may still use the other
  for (const auto& entries : take_entries(&minute_, requests::Series::kCallMinutes))
    (void)own.append(entries);
  metrics_.drop_idle(INT64_MAX);
}

void CallRecorder::add(const Object& pod, const calls::Peer& peer, const calls::Tally& tally) {
  std::string owner = pods::last_output_name(pod);
  Workload& workload = interval_[{std::string(pod.ns()), "", owner}];
  workload.revision = std::min(workload.revision, pod.revision().value());
  if (const size_t dash = owner.find('-'); dash != std::string::npos) owner[dash] = '/';
  workload.figures.rows[{owner, std::string(pod.name()), peer}] += tally;
}

void CallRecorder::finish_interval(int64_t start) {
  constexpr size_t kMaxRows = 1000;  // which fit into a message
  constexpr int64_t kIdleSeconds = 3600;
  if (const int64_t minute = start / 60 * 60; std::exchange(minute_start_, minute) != minute) {
    write(take_entries(&minute_, requests::Series::kCallMinutes));
    metrics_.drop_idle(start - kIdleSeconds);
  }
  calls::Figures message{"", node_, start, requests::kIntervalSeconds, {}};
  for (auto& [name, workload] : interval_) {
    workload.figures = {name.ns, "", start, message.seconds, std::move(workload.figures.rows)};
    Workload& sum = minute_[name];
    if (sum.figures.rows.empty()) sum.figures = {name.ns, "", minute_start_, 60, {}};
    sum.revision = std::min(sum.revision, workload.revision);
    workload.revision = sum.revision;  // each change of it begins a new file
    for (const auto& [place, tally] : workload.figures.rows) {
      requests::row_for(place, &sum.figures) += tally;
      if (message.ns != name.ns || message.rows.size() == kMaxRows) publish(&message);
      message.ns = name.ns;
      message.rows[place] = tally;
    }
  }
  publish(&message);
  write(take_entries(&interval_, requests::Series::kCallIntervals));
}

void CallRecorder::publish(calls::Figures* figures) {
  if (figures->rows.empty()) return;
  ports_.bus.publish(bus::call_figures(subjects_, figures->ns, node_),
                     as_bytes(calls::encode(*figures)));
  metrics_.add(*figures);
  figures->rows.clear();
}

std::vector<requests::Entries> CallRecorder::take_entries(Workloads* from,
                                                          requests::Series series) {
  std::vector<requests::Entries> out;
  for (const auto& [name, workload] : std::exchange(*from, {}))
    out.push_back({name, workload.revision, series, workload.figures.start * requests::kSecondUs,
                   calls::record_of(workload.figures)});
  return out;
}

void CallRecorder::write(std::vector<requests::Entries> entries) {
  constexpr int kMaxWrites = 30;
  auto report = [this](const std::string& error) {
    if (std::exchange(write_error_, error) != error) ports_.log.warn(error);
  };
  if (entries.empty()) return;
  if (writes_ == kMaxWrites) return report("the disk is too slow, so some calls aren't kept");
  ++writes_;
  auto result = std::make_shared<Status>();
  auto append = [files = files_, result, entries = std::move(entries)] {
    for (const requests::Entries& one : entries) {
      if (Status s = files->append(one); !s) *result = s;
    }
  };
  ports_.workers.run("kept", std::move(append), lifetime_.bind([this, result, report] {
    --writes_;
    if (!*result) report(result->error().message);
  }));
}

}  // namespace kubus::kubelet
