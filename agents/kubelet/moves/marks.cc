#include "agents/kubelet/moves/marks.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/storage/last_copy.h"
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
  MoveMark out{.attempt = number_in(value, "attempt"), .verified = flag_in(value, "verified")};
  for (const auto& [key, member] : kMarkTexts) out.*member = string_in(value, key);
  return out;
}

std::string mark_text(const MoveMark& mark) {
  boost::json::object out{{"attempt", mark.attempt}, {"verified", mark.verified}};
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
          status.attempt};
}

MoveMarks::MoveMarks(bus::Ports ports, Edges edges, std::string node)
    : ports_(ports), edges_(std::move(edges)), node_(std::move(node)) {}

std::optional<MoveMark> MoveMarks::find(const std::string& volume) const {
  auto all = edges_.files.marks();
  return all.contains(volume) ? std::optional(read_mark(all[volume])) : std::nullopt;
}

Status MoveMarks::put(const std::string& volume, const MoveMark& mark) {
  if (changing_.contains(volume))
    return Error(Code::kUnavailable, "the node is cleaning up after an earlier move");
  settle();
  return edges_.files.set_mark(volume, mark_text(mark));
}

Status MoveMarks::check_free(const std::string& volume, std::string_view but_uid) const {
  if (other_fence) {
    if (Status s = other_fence(volume); !s) return s;
  }
  for (const auto& [name, text] : edges_.files.marks()) {
    MoveMark mark = read_mark(text);
    if (name != volume && mark.kept_as != volume) continue;
    if (mark.state == kOutdatedMark || (!but_uid.empty() && mark.uid == but_uid)) continue;
    bool restored = mark.verified && restore_ && *restore_ != mark.restore;
    if (!restored && !mark.state.empty())
      return Error(Code::kUnavailable,
                   fmt::format("{} is moving to node {}; node {} waits for the control plane to "
                               "report the end of volumemove/{}",
                               name, mark.target, node_, mark.move));
    std::string why = restored ? "the cluster was restored during its move to node " + mark.target
                               : "the mark of its move is damaged";
    return Error(
        Code::kInvalid,
        fmt::format("the files of {0} on node {1} may be outdated: {2}. To use them anyway, "
                    "remove kubelet/volumes/{0}{3} in that node's state directory",
                    name, node_, why, kMarkSuffix));
  }
  return {};
}

// A directory beside the mark "outdated" was put there on purpose, as by a restore of its files.
Status MoveMarks::check_usable(const std::string& volume, std::string_view but_uid) const {
  auto mark = find(volume);
  if (!mark || mark->state != kOutdatedMark || edges_.files.has_directory(volume))
    return check_free(volume, but_uid);
  return Error(Code::kInvalid,
               fmt::format("the files of {0} were moved to node {1}. `kubus doctor` on node {2} "
                           "shows how to get these newer files back",
                           volume, mark->target, node_));
}

void MoveMarks::adopt(const Object& volume) {
  std::string name(volume.name());
  auto moved_by = volume.annotation(moves::kMovedBy);
  auto mark = moved_by && !changing_.contains(name) ? find(name) : std::nullopt;
  if (mark && mark->state == kIncomingMark && mark->verified && moved_by == mark->uid)
    finish(name, {}, "");
}

void MoveMarks::settle(bus::Duration delay) {
  timer_ = ports_.clock.after(delay, [this] {
    bool undecided = false;
    for (const auto& [volume, text] : edges_.files.marks()) {
      MoveMark mark = read_mark(text);
      if (mark.state != kFencedMark && mark.state != kIncomingMark) continue;
      undecided = true;
      if (edges_.is_needed(volume, mark)) continue;
      mark.state == kFencedMark && !mark.verified ? finish(volume, {}, "")
                                                  : read_outcome(volume, mark);
    }
    if (undecided) settle(kSettleEvery);
  });
}

// In this order: a move that has ended changes no volume, and a restore in between is noticed.
void MoveMarks::read_outcome(const std::string& volume, const MoveMark& mark) {
  auto on_volumes = [=, this](const std::string& outcome, const Result<kit::Page>& own) {
    if (!own) return;
    auto on_system = [=, this](const Result<Object>& system) {
      if (!system && system.error().code != Code::kNotFound) return;
      restore_ = moves::restore_of(system ? *system : Object());
      decide(volume, mark, outcome, own->items);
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

void MoveMarks::decide(const std::string& volume, const MoveMark& mark, const std::string& outcome,
                       const std::vector<Object>& own_volumes) {
  auto own = std::ranges::find(own_volumes, volume, &Object::name);
  if (own != own_volumes.end()) adopt(*own);
  if (find(volume) != mark || changing_.contains(volume) || edges_.is_needed(volume, mark)) return;
  bool switched = outcome == moves::kSucceeded ||
                  (own != own_volumes.end() && own->annotation(moves::kMovedBy) == mark.uid);
  if (!switched && mark.verified && restore_ != mark.restore) return;
  auto then_mark = [&](const std::string& next) {
    changing_.insert(volume);
    return lifetime_.bind([this, volume, next](const Status& s) { finish(volume, s, next); });
  };
  if (mark.state == kIncomingMark) {
    if (outcome == moves::kSourceRemoved)
      return edges_.files.retire(volume, volume + ".stale-" + mark.uid, then_mark(""));
    if (!switched) edges_.files.discard(volume, then_mark(""));
    return;
  }
  if (!switched && own != own_volumes.end() && own->uid() == mark.volume_uid)
    return finish(volume, {}, "");
  MoveMark outdated = mark;
  outdated.state = kOutdatedMark;
  edges_.files.retire(volume, mark.kept_as, then_mark(mark_text(outdated)));
}

void MoveMarks::finish(const std::string& volume, const Status& files,
                       const std::string& next_mark) {
  changing_.erase(volume);
  Status s = files ? edges_.files.set_mark(volume, next_mark) : files;
  s ? edges_.on_settled()
    : ports_.log.warn("after the move of " + volume + ": " + s.error().message);
}

}  // namespace kubus::kubelet
