#include "agents/kubelet/storage/moves/marks.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/storage/last_copy.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::kubelet {
namespace {

constexpr std::chrono::seconds kSettleEvery{5};
constexpr std::pair<const char*, std::string MoveMark::*> kMarkTexts[] = {
    {"state", &MoveMark::state},
    {"namespace", &MoveMark::ns},
    {"move", &MoveMark::move},
    {"uid", &MoveMark::uid},
    {"restore", &MoveMark::restore},
    {"target", &MoveMark::target},
    {"volumeUid", &MoveMark::volume_uid},
    {"keptAs", &MoveMark::kept_as}};

// A damaged mark has no state. It blocks its directory, and is never settled.
MoveMark read_mark(const std::string& text) {
  boost::system::error_code ignored;
  const boost::json::value value = boost::json::parse(text, ignored);
  MoveMark out{.attempt = number_in(value, "attempt"),
               .verified = flag_in(value, "verified"),
               .in_place = flag_in(value, "inPlace"),
               .to_pool = flag_in(value, "toPool"),
               .by_standby = flag_in(value, "byStandby")};
  for (const auto& [key, member] : kMarkTexts) out.*member = string_in(value, key);
  return out;
}

std::string mark_text(const MoveMark& mark) {
  boost::json::object out{{"attempt", mark.attempt},
                          {"verified", mark.verified},
                          {"inPlace", mark.in_place},
                          {"toPool", mark.to_pool},
                          {"byStandby", mark.by_standby}};
  for (const auto& [key, member] : kMarkTexts) out[key] = mark.*member;
  return boost::json::serialize(out);
}

}  // namespace

MoveMark new_mark(std::string_view state, const Object& move, const moves::Volume& volume) {
  moves::Move status(move);
  return {std::string(state),
          std::string(move.ns()),
          std::string(move.name()),
          std::string(move.uid()),
          status.restore,
          status.target,
          volume.uid,
          volume.kept_as,
          status.attempt,
          false,
          status.source == status.target,
          volume.to_pool(),
          !status.standby.empty()};
}

MoveMarks::MoveMarks(bus::Ports ports, Edges edges, std::string node)
    : ports_(ports), edges_(std::move(edges)), node_(std::move(node)) {}

std::optional<MoveMark> MoveMarks::find(const std::string& directory) const {
  auto all = edges_.files.marks();
  return all.contains(directory) ? std::optional(read_mark(all[directory])) : std::nullopt;
}

Status MoveMarks::put(const std::string& directory, const MoveMark& mark) {
  if (changing_.contains(directory))
    return Error(Code::kUnavailable, "the node is cleaning up after an earlier move");
  settle();
  return edges_.files.set_mark(directory, mark_text(mark));
}

Status MoveMarks::check_mark(const std::string& directory, const MoveMark& mark,
                             std::string_view but_uid) const {
  const std::string name = volume_of_directory(directory);
  if (mark.state == kOutdatedMark || (!but_uid.empty() && mark.uid == but_uid)) return {};
  bool restored = mark.verified && restore_ && *restore_ != mark.restore;
  if (!restored && !mark.state.empty())
    return Error(Code::kUnavailable,
                 fmt::format("{} is moving to node {}; node {} waits for the control plane to "
                             "report the end of volumemove/{}",
                             name, mark.target, node_, mark.move));
  std::string why = restored ? "the cluster was restored during its move to node " + mark.target
                             : "the mark of its move is damaged";
  return Error(Code::kInvalid,
               fmt::format("the files of {0} on node {1} may be outdated: {2}. To use them anyway, "
                           "remove kubelet/volumes/{3} in that node's state directory",
                           name, node_, why, directory + kMarkSuffix));
}

Status MoveMarks::check_free(const std::string& volume, std::string_view but_uid) const {
  if (other_fence) {
    if (Status s = other_fence(volume); !s) return s;
  }
  for (const auto& [name, text] : edges_.files.marks()) {
    MoveMark mark = read_mark(text);
    if (volume_of_directory(name) != volume && mark.kept_as != volume) continue;
    // The Pods run beside such a copy, until the volume's other directory is fenced.
    if (mark.in_place && mark.state == kIncomingMark) continue;
    if (Status s = check_mark(name, mark, but_uid); !s) return s;
  }
  return {};
}

Status MoveMarks::check_directory(const std::string& directory, std::string_view but_uid) const {
  if (Status s = check_free(volume_of_directory(directory), but_uid); !s) return s;
  const auto mark = find(directory);
  return mark ? check_mark(directory, *mark, but_uid) : Status();
}

// A directory beside the mark "outdated" was put there on purpose, as by a restore of its files.
Status MoveMarks::check_usable(const std::string& volume, bool pooled,
                               std::string_view but_uid) const {
  const std::string directory = directory_name(volume, pooled);
  auto mark = find(directory);
  if (!mark || mark->state != kOutdatedMark || edges_.files.has_directory(directory))
    return check_directory(directory, but_uid);
  const std::string place = mark->in_place ? "another class" : "node " + mark->target;
  return Error(Code::kInvalid,
               fmt::format("the files of {0} were moved to {1}. `kubus doctor` on node {2} "
                           "shows how to get these newer files back",
                           volume, place, node_));
}

void MoveMarks::adopt(const Object& volume) {
  const std::string name = directory_name(std::string(volume.name()), storage::is_pooled(volume));
  auto moved_by = volume.annotation(moves::kMovedBy);
  auto mark = moved_by && !changing_.contains(name) ? find(name) : std::nullopt;
  if (mark && mark->state == kIncomingMark && mark->verified && moved_by == mark->uid)
    finish(name, {}, "");
}

void MoveMarks::settle(bus::Duration delay) {
  timer_ = ports_.clock.after(delay, [this] {
    bool undecided = false;
    for (const auto& [directory, text] : edges_.files.marks()) {
      MoveMark mark = read_mark(text);
      if (mark.state != kFencedMark && mark.state != kIncomingMark) continue;
      undecided = true;
      if (edges_.is_needed(directory, mark)) continue;
      mark.state == kFencedMark && !mark.verified ? finish(directory, {}, "")
                                                  : read_outcome(directory, mark);
    }
    if (undecided) settle(kSettleEvery);
  });
}

// In this order: a move that has ended changes no volume, and a restore in between is noticed.
void MoveMarks::read_outcome(const std::string& directory, const MoveMark& mark) {
  auto on_volumes = [=, this](const std::string& outcome, const Result<kit::Page>& own) {
    if (!own) return;
    auto on_system = [=, this](const Result<Object>& system) {
      if (!system && system.error().code != Code::kNotFound) return;
      restore_ = moves::restore_of(system ? *system : Object());
      decide(directory, mark, outcome, own->items);
    };
    edges_.client.get(backups::system_namespace(), lifetime_.bind(on_system));
  };
  auto on_move = [=, this](const Result<Object>& move) {
    // A node may not read another move that has got the same name.
    if (!move && move.error().code != Code::kNotFound && move.error().code != Code::kForbidden)
      return;
    std::string phase = move && move->uid() == mark.uid ? moves::Move(*move).phase : "";
    if (phase == moves::kStopping || (phase == moves::kCopying && mark.state == kIncomingMark))
      return;
    bool orphaned = phase == moves::kFailed && moves::Move(*move).reason == moves::kSourceRemoved;
    std::string outcome = orphaned ? moves::kSourceRemoved : phase;
    edges_.client.list_all(schema::builtin_kind("", "persistentvolumes"), "",
                           fmt::format("{}={}", storage::kHostname, node_), "",
                           lifetime_.bind(std::bind_front(on_volumes, outcome)));
  };
  edges_.client.get({&moves::kind(), mark.ns, mark.move}, lifetime_.bind(on_move));
}

void MoveMarks::decide(const std::string& directory, const MoveMark& mark,
                       const std::string& outcome, const std::vector<Object>& own_volumes) {
  auto own = std::ranges::find(own_volumes, volume_of_directory(directory), &Object::name);
  if (own != own_volumes.end()) adopt(*own);
  if (find(directory) != mark || changing_.contains(directory) || edges_.is_needed(directory, mark))
    return;
  bool switched = outcome == moves::kSucceeded ||
                  (own != own_volumes.end() && own->annotation(moves::kMovedBy) == mark.uid);
  if (!switched && mark.verified && restore_ != mark.restore) return;
  auto then_mark = [&](const std::string& next) {
    changing_.insert(directory);
    return lifetime_.bind([this, directory, next](const Status& s) { finish(directory, s, next); });
  };
  if (mark.state == kIncomingMark) {
    if (outcome == moves::kSourceRemoved)
      return edges_.files.retire(directory, directory + ".stale-" + mark.uid, then_mark(""));
    if (!switched) edges_.files.discard(directory, then_mark(""));
    return;
  }
  if (!switched && own != own_volumes.end() && own->uid() == mark.volume_uid)
    return finish(directory, {}, "");
  if (mark.by_standby && edges_.has_standby(volume_of_directory(directory))) return;
  MoveMark outdated = mark;
  outdated.state = kOutdatedMark;
  edges_.files.retire(directory, directory_name(mark.kept_as, directory.starts_with(kInPool)),
                      then_mark(mark_text(outdated)));
}

void MoveMarks::finish(const std::string& directory, const Status& files,
                       const std::string& next_mark) {
  changing_.erase(directory);
  Status s = files ? edges_.files.set_mark(directory, next_mark) : files;
  s ? edges_.on_settled()
    : ports_.log.warn("after the move of " + directory + ": " + s.error().message);
}

}  // namespace kubus::kubelet
