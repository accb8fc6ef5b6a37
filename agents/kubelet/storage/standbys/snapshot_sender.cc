#include "agents/kubelet/storage/standbys/snapshot_sender.h"

#include <algorithm>

#include "agents/kubelet/storage/standbys/round_tickets.h"

namespace kubus::kubelet {

SnapshotSender::SnapshotSender(const StandbyEdges& edges, StandbyDisk& disk,
                               const StandbyRecord& record)
    : edges_(edges),
      disk_(disk),
      record_(record),
      not_before_((record.copy_time != 0 ? record.copy_time : edges.ports.clock.wall_seconds()) -
                  standbys::kCurrentSeconds) {}

void SnapshotSender::choose() {
  constexpr int kAttempts = 3;
  const SnapshotRecords& all = edges_.snapshots.records();
  std::erase_if(attempts_, [&](const auto& one) { return !all.contains(one.first); });
  chosen_.clear();
  for (const auto& [id, snapshot] : all) {
    auto is_paired = [&](const snapshots::Volume& one) { return record_.has_volume(one.name); };
    if (snapshot.reason == snapshots::Reason::kHourly || snapshot.has_left ||
        snapshot.released_at != 0 || snapshot.time < not_before_ ||
        !std::ranges::all_of(snapshot.volumes, is_paired))
      continue;
    if (attempts_.try_emplace(id, kAttempts).first->second == 0) continue;
    SnapshotOffer offer{.id = id, .name = snapshot.name, .time = snapshot.time};
    for (const snapshots::Volume& one : snapshot.volumes) offer.volumes.push_back(one.name);
    chosen_.push_back(std::move(offer));
  }
}

void SnapshotSender::send(std::function<void()> done) {
  done_ = std::move(done);
  send_next();
}

void SnapshotSender::send_next() {
  if (chosen_.empty() || record_.rounds.empty()) return std::exchange(done_, nullptr)();
  parent_ = disk_.pin(record_.rounds.front());
  snapshot_ = disk_.pin(chosen_.back().id);
  disk_.copy_snapshot(chosen_.back().volumes, snapshot_,
                      lifetime_.bind([this](const Status& s) { s ? offer(0) : finish(s); }));
}

void SnapshotSender::offer(size_t index) {
  SnapshotOffer one = chosen_.back();
  if (index == one.volumes.size()) return finish({});
  one.volume = one.volumes[index];
  one.parent = *parent_;
  auto on_sent = [this, index](const Status& status) {
    const MoveFiles::Work ended = std::move(work_);
    status ? offer(index + 1) : finish(status);
  };
  auto on_ticket = [this, one, on_sent](const Result<MoveFiles::Destination>& to) {
    if (!to) return finish(to.error());
    work_ = edges_.files.send(
        *to, {.directory = one.volume, .round = one.id, .parent = one.parent}, [](int64_t) {},
        on_sent);
  };
  request_round_ticket(edges_, record_, one.words(), lifetime_, on_ticket);
}

void SnapshotSender::finish(const Status& status) {
  const SnapshotOffer& sent = chosen_.back();
  if (status || status.error().code == Code::kAlreadyExists) {
    attempts_.at(sent.id) = 0;
  } else if (--attempts_.at(sent.id) == 0) {
    edges_.ports.log.warn("localsnapshot/" + sent.name +
                          " gets no copy on the standby: " + status.error().message);
  }
  chosen_.pop_back();
  snapshot_.reset();
  parent_.reset();
  send_next();
}

}  // namespace kubus::kubelet
