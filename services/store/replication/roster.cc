#include "services/store/replication/roster.h"

#include <algorithm>

namespace kubus::store {
namespace {

std::optional<Members> without(const RosterFacts& facts, uint64_t id) {
  Members rest = facts.members;
  std::erase_if(rest, [&](const ListedMember& m) { return m.id == id; });
  auto voters = std::ranges::count(rest, true, &ListedMember::votes);
  auto responding = std::ranges::count_if(rest, [&](const ListedMember& m) {
    return m.votes && (m.id == facts.leader || facts.responds(m.id));
  });
  return responding > voters / 2 ? std::optional(rest) : std::nullopt;
}

}  // namespace

std::optional<Members> Roster::next(const RosterFacts& facts) const {
  Members members = facts.members;
  for (ListedMember& member : members) {
    if (member.votes || !facts.responds(member.id) || !facts.has_caught_up(member.id)) continue;
    member.votes = true;
    return members;
  }
  for (const MemberStatus* status : facts.statuses) {
    if (auto changed = admit(facts, *status)) return changed;
  }
  return std::nullopt;
}

std::optional<Members> Roster::admit(const RosterFacts& facts, const MemberStatus& joining) const {
  bool foreign = joining.generation != 0 && joining.generation != facts.generation;
  if (joining.role != wire::MemberRole::Joining || foreign || removed_.contains(joining.id) ||
      find_member(facts.members, joining.id) != nullptr)
    return std::nullopt;
  auto same_name = std::ranges::find(facts.members, joining.name, &ListedMember::name);
  if (same_name != facts.members.end()) {
    auto has_its_id = [&](const MemberStatus* s) { return s->id == same_name->id; };
    bool runs = same_name->id == facts.leader || std::ranges::any_of(facts.statuses, has_its_id);
    return runs ? std::nullopt : without(facts, same_name->id);
  }
  if (facts.members.size() >= kMaxMembers) return std::nullopt;
  Members members = facts.members;
  members.push_back({joining.id, joining.name, false});
  return members;
}

std::optional<Members> Roster::remove(const RosterFacts& facts, const std::string& name) {
  auto member = std::ranges::find(facts.members, name, &ListedMember::name);
  if (member == facts.members.end()) return std::nullopt;
  std::optional<Members> rest = without(facts, member->id);
  if (rest) removed_.insert(member->id);
  return rest;
}

}  // namespace kubus::store
