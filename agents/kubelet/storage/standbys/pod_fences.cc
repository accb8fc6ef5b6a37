#include "agents/kubelet/storage/standbys/pod_fences.h"

#include <algorithm>

namespace kubus::kubelet {

PodFences::PodFences(const StandbyEdges& edges, const StandbyRecord& record)
    : edges_(edges), record_(record) {
  if (edges_.leases == nullptr) return;
  const pool::LeaseEnds ends = edges_.leases->recall();
  if (!ends.contains(record_.uid)) return;
  end_ = ends.at(record_.uid);
  is_remembered_ = has_unknown_fences_ = true;
}

Status PodFences::remember(const End& end) {
  pool::LeaseEnds ends = edges_.leases->recall();
  ends.erase(record_.uid);
  if (end) ends[record_.uid] = *end;
  const Status status = edges_.leases->remember(ends);
  if (status) is_remembered_ = end.has_value();
  return status;
}

void PodFences::set(End end, LeaseEdge::Done done) {
  done_ = std::move(done);
  if (end && end != end_) {
    if (Status s = remember(end); !s) return finish(s);
  }
  end_ = end;
  sync();
}

bool PodFences::is_ready(const std::string& sandbox) const {
  return !has_unknown_fences_ && applied_.contains(sandbox) == end_.has_value();
}

void PodFences::sync() {
  if (!is_remembered_) return finish({});
  if (applies_ || !edges_.knows_sandboxes()) return;
  const std::vector<FencedSandbox> sandboxes = edges_.sandboxes_of(record_);
  std::erase_if(applied_, [&](const auto& one) {
    return std::ranges::count(sandboxes, one.first, &FencedSandbox::id) == 0;
  });
  if (std::exchange(has_unknown_fences_, false)) {
    for (const FencedSandbox& one : sandboxes) applied_[one.id] = {};
  }
  for (const FencedSandbox& one : sandboxes) {
    const auto applied = applied_.find(one.id);
    if ((applied == applied_.end() ? End() : applied->second) == end_) continue;
    if (end_ && !one.obstacle.empty()) refusals_.try_emplace(one.id, Code::kInvalid, one.obstacle);
    if (!refusals_.contains(one.id)) return apply(one.id);
  }
  const auto refusals = std::exchange(refusals_, {});
  if (!refusals.empty()) return finish(refusals.begin()->second);
  finish(end_ ? Status() : remember(end_));
}

void PodFences::apply(const std::string& sandbox) {
  applies_ = true;
  auto on_fenced = [this, sandbox, end = end_](const Status& status) {
    applies_ = false;
    if (!status) {
      refusals_.emplace(sandbox, status.error());
    } else if (end) {
      applied_[sandbox] = *end;
    } else {
      applied_.erase(sandbox);
    }
    sync();
  };
  edges_.leases->fence(sandbox, end_, lifetime_.bind(on_fenced));
}

void PodFences::finish(const Status& status) {
  if (const LeaseEdge::Done done = std::exchange(done_, nullptr)) done(status);
}

}  // namespace kubus::kubelet
