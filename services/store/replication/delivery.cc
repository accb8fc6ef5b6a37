// The Replica and its store: committed records, and how much of the log the store still needs.
#include <algorithm>

#include "services/store/replication/replica.h"

namespace kubus::store {
namespace {

// From a copy's last page until its member has checked it and caught up.
constexpr bus::Duration kCopyHold = std::chrono::minutes(5);
// For all members to receive the entries that are to be removed.
constexpr bus::Duration kScrubDelay = std::chrono::seconds(1);

}  // namespace

void Replica::deliver() {
  if (delivered_ >= consensus_.commit() || unconfirmed_ >= options_.delivery_bytes) return;
  Delivery delivery;
  while (delivered_ < consensus_.commit() && delivery.bytes < options_.delivery_bytes / 4) {
    auto entry = log_->entry(++delivered_);
    if (!entry) return stop(entry.error());
    delivery.bytes += entry_space(entry->data.size());
    if (auto record = joiner_.add(delivered_, *entry))
      delivery.records.push_back(*std::move(record));
  }
  delivery.through = joiner_.last_finished(delivered_);
  unconfirmed_ += delivery.bytes;
  handler_.committed(std::move(delivery));
}

void Replica::confirm(const Progress& progress) {
  handle([&] {
    unconfirmed_ -= progress.bytes;
    if (progress.scrub > progress_.scrub) {
      log_->close_segment();
      scrub_at_ = now_ + kScrubDelay;
    }
    progress_ = progress;
    progress_at_ = now_;
  });
}

void Replica::hold_log() {
  held_until_ = ports_.clock.now() + kCopyHold;
}

void Replica::trim() {
  auto caught_up = [this](const ListedMember& m) { return has_caught_up(m.id); };
  if (!leadership_ || std::ranges::all_of(consensus_.members(), caught_up)) held_until_ = {};
  if (stopped_ || now_ < held_until_) return;
  bool scrubs = progress_.scrub > log_->base().index && now_ >= scrub_at_;
  log_->trim(progress_.released, scrubs ? 0 : log_->limits().kept_segments);
  consensus_.on_trimmed();
}

}  // namespace kubus::store
