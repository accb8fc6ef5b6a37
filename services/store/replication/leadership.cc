// The Replica as leader: its term, changes of members, handing over.
#include <algorithm>
#include <iterator>

#include "schemas/lib/base/strings.h"
#include "services/store/replication/replica.h"

namespace kubus::store {
namespace {

constexpr bus::Duration kStoreHangs = std::chrono::seconds(5);
constexpr bus::Duration kImpairedLeads = std::chrono::seconds(1);
constexpr uint64_t kNearEntries = 128;
// Each round of messages and syncs costs the members as much as several writes, so the records that
// arrive during a round share the next one. The limits keep a slow network and large records from
// waiting for each round.
constexpr bus::Duration kMaxSubmitDelay = std::chrono::milliseconds(3);
constexpr size_t kMaxWaitingEntries = 16;

}  // namespace

void Replica::begin_term() {
  LogEntry barrier{.type = EntryType::kBarrier};
  // libraft appends one itself, unless it knows that everything is committed.
  if (log_->term_at(log_->last_index()) != consensus_.term()) consensus_.submit({&barrier, 1});
  leadership_ = {.term = consensus_.term(), .barrier = log_->last_index(), .able_at = now_};
  contacts_.forget_seen();
  ports_.log.info("elected for term " + std::to_string(consensus_.term()));
}

void Replica::append(uint64_t term, const Payload& record) {
  handle([&] {
    if (reported_.leads != term || !leadership_) return;
    std::vector<LogEntry>& waiting = leadership_->waiting;
    std::ranges::move(split_record(record, options_.entry_bytes), std::back_inserter(waiting));
    bool full = waiting.size() >= kMaxWaitingEntries || record.size() >= options_.entry_bytes;
    if (full || consensus_.commit() >= log_->last_index()) return submit_waiting();
    if (leadership_->submit_timer) return;
    leadership_->submit_timer =
        ports_.clock.after(kMaxSubmitDelay, [this] { handle([this] { submit_waiting(); }); });
  });
}

void Replica::submit_waiting() {
  if (!leadership_ || leadership_->waiting.empty()) return;
  if (!consensus_.status() || !consensus_.leads() || leadership_->term != consensus_.term()) return;
  leadership_->submit_timer.reset();
  std::vector<LogEntry> entries = std::exchange(leadership_->waiting, {});
  // The store has built on these records: no later one of this term may follow without them.
  if (!consensus_.submit(entries)) consensus_.step_down();
}

void Replica::resign(uint64_t term) {
  handle([&] {
    submit_waiting();
    if (leadership_ && leadership_->term == term) leadership_->resigned = now_;
  });
}

// A successor could be elected at any later time of this term, so this member never serves in it
// again.
void Replica::hand_over() {
  if (now_ - *leadership_->resigned >= options_.election_timeout) return consensus_.step_down();
  for (const ListedMember& m : Members(consensus_.members())) {
    bool fits = can_take_over(m) && consensus_.match(m.id) == log_->last_index();
    if (fits && !std::exchange(leadership_->transferred, true)) consensus_.transfer(m.id);
  }
}

bool Replica::is_impaired() const {
  return progress_.impaired || now_ - progress_at_ > kStoreHangs;
}

bool Replica::can_take_over(const ListedMember& member) const {
  auto able = [&](const MemberStatus* s) { return s->id == member.id && !s->impaired; };
  return member.votes && responds(member.id) && std::ranges::any_of(statuses_.recent(now_), able);
}

// Its store may hang and so still hold a lease: it steps down in place of handing over.
void Replica::give_way_if_impaired() {
  if (!is_impaired()) leadership_->able_at = now_;
  if (now_ - leadership_->able_at < kImpairedLeads) return;
  auto fits = [this](const ListedMember& m) { return can_take_over(m) && has_caught_up(m.id); };
  if (std::ranges::none_of(consensus_.members(), fits)) return;
  ports_.log.warn("stepping down, because this member's store can't serve");
  consensus_.step_down();
}

// It must know that it is listed, or it couldn't vote.
bool Replica::has_caught_up(uint64_t id) const {
  uint64_t match = consensus_.match(id);
  return match >=
             std::max({leadership_->barrier, log_->base().index, consensus_.members_index()}) &&
         match + kNearEntries >= log_->last_index();
}

RosterFacts Replica::roster_facts() const {
  return {consensus_.members(),
          id_,
          log_->identity().generation,
          statuses_.recent(now_),
          std::bind_front(&Replica::responds, this),
          std::bind_front(&Replica::has_caught_up, this)};
}

// Only after an entry of its own term is committed: else two lists of different leaders could both
// find a majority.
bool Replica::may_change_members() const {
  return consensus_.leads() && reported_.leads == consensus_.term() && consensus_.members_settled();
}

void Replica::change_members(const Members& members) {
  LogEntry entry{.type = EntryType::kMembers, .data = encode_members(members)};
  if (!consensus_.submit({&entry, 1})) return;
  std::string names;
  for (const ListedMember& m : members)
    names += (names.empty() ? "" : ", ") + m.name + (m.votes ? "" : " (no vote yet)");
  ports_.log.info("the members are now " + names);
}

void Replica::on_command(Payload payload) {
  const auto* command = verified_root<wire::MemberCommand>(&payload);
  if (command == nullptr || !may_change_members()) return;
  std::string name = string_of(command->remove());
  std::optional<Members> rest = leadership_->roster.remove(roster_facts(), name);
  if (!rest) return;
  if (name == options_.name) {
    leadership_->must_resign = true;
  } else {
    change_members(*rest);
  }
}

}  // namespace kubus::store
