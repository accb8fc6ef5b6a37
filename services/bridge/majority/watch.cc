#include "services/bridge/majority/watch.h"

#include <fmt/format.h>

#include <utility>

namespace kubus::bridge {

void MajorityWatch::on_status(const std::string& name, bool has_leader,
                              std::vector<std::string> listed) {
  heard_at_[name] = ticks_;
  heard_of_leader_ |= has_leader;
  if (name != member_) return;
  heard_own_ = true;
  listed_ = std::move(listed);
}

void MajorityWatch::tick() {
  ++ticks_;
  bool heard_own = std::exchange(heard_own_, false);
  if (std::exchange(heard_of_leader_, false)) {
    ticks_without_leader_ = 0;
    if (++ticks_with_leader_ >= kPresentAfterTicks) state_ = State::kPresent;
  } else if (heard_own) {
    ticks_with_leader_ = 0;
    if (++ticks_without_leader_ >= kLostAfterTicks) state_ = State::kLost;
  }
}

void MajorityWatch::add_silent_members(Sentence* sentence) const {
  constexpr int kSilentAfterTicks = 3;
  bool first = true;
  for (const std::string& name : listed_) {
    auto heard = heard_at_.find(name);
    if (name == member_ ||
        (heard != heard_at_.end() && ticks_ - heard->second <= kSilentAfterTicks))
      continue;
    sentence->words(std::exchange(first, false) ? ". It gets no answer from " : ", ").value(name);
  }
}

Message MajorityWatch::message(const std::string& cluster, int64_t start_ns, int64_t now_ns) const {
  const bool lost = state_ == State::kLost;
  Message m;
  m.type = lost ? Message::Type::kOpened : Message::Type::kResolved;
  m.id = fmt::format("majority-{}-{}-{}", lost ? "lost" : "back", member_, start_ns);
  m.start_ns = start_ns;
  m.time_ns = lost ? start_ns : std::max(start_ns, now_ns);
  m.warning = lost;
  m.critical = true;
  m.cluster = cluster;
  m.kind = "Member";
  m.name = member_;
  m.reason = "NoMajority";
  m.opening = {{"reason", m.reason}, {"severity", "critical"}};
  m.command = lost ? "kubus member list" : "kubus get problems -A";
  m.sentence.words(lost ? "Problem: the member " : "The member ").value(member_);
  m.sentence.words(" of the cluster ").value(cluster);
  m.sentence.words(lost ? " reaches no majority (NoMajority)" : " reaches a majority again");
  add_silent_members(&m.sentence);
  m.sentence.words(lost ? ". Unless other members have a majority, nothing can be changed and no "
                          "Problem is reported. Details: "
                        : ". Check the applications: ");
  m.sentence.value(m.command);
  return m;
}

}  // namespace kubus::bridge
