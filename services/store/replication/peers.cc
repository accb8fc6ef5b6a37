#include "services/store/replication/peers.h"

#include <algorithm>

namespace kubus::store {
namespace {

constexpr bus::Duration kStatusLifetime = std::chrono::seconds(1);

}  // namespace

void Statuses::note(MemberStatus status, bus::Instant now) {
  std::erase_if(by_id_, [&](const auto& s) { return now - s.second.second > kStatusLifetime; });
  uint64_t id = status.id;
  by_id_[id] = {std::move(status), now};
}

std::vector<const MemberStatus*> Statuses::recent(bus::Instant now) const {
  std::vector<const MemberStatus*> out;
  for (const auto& [id, heard] : by_id_) {
    if (now - heard.second <= kStatusLifetime) out.push_back(&heard.first);
  }
  return out;
}

void Contacts::note_seen(uint64_t id, bus::Instant stamp) {
  by_id_[id].seen = std::max(by_id_[id].seen, stamp);
}

void Contacts::forget_seen() {
  for (auto& [id, contact] : by_id_) contact.seen = kNever;
}

bool Contacts::heard_since(uint64_t id, bus::Instant since) const {
  auto at = by_id_.find(id);
  return at != by_id_.end() && at->second.heard >= since;
}

bus::Instant Contacts::seen_by_majority(const Members& members, uint64_t self,
                                        bus::Instant now) const {
  std::vector<bus::Instant> times;
  for (const ListedMember& member : members) {
    if (!member.votes) continue;
    auto at = by_id_.find(member.id);
    times.push_back(member.id == self ? now : at == by_id_.end() ? kNever : at->second.seen);
  }
  std::ranges::sort(times, std::greater());
  return times.empty() ? kNever : times[times.size() / 2];
}

}  // namespace kubus::store
