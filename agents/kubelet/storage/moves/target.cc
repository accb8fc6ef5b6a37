// Decides whether a source may write into a directory of this node.
#include <fmt/format.h>

#include <algorithm>

#include "agents/kubelet/storage/moves/mover.h"
#include "schemas/lib/base/numbers.h"
#include "services/common/kinds/storage/pools.h"

namespace kubus::kubelet {
namespace {

Error stale_copy() {
  return {Code::kConflict, "the move no longer asks for this copy"};
}

}  // namespace

void VolumeMover::on_sender(const CopyRequest& request, const SenderPtr& sender) {
  if (request.of_standby) {
    Status s = Error(Code::kInvalid, "the node keeps no standbys");
    if (standbys_ != nullptr) s = standbys_->admit(request, sender);
    if (!s) sender->answer(s);
    return;
  }
  auto on_read = [this, request, sender](const Result<Object>& move) {
    Status s =
        move ? admit(request, *move, sender) : Error(Code::kUnavailable, move.error().message);
    if (!s) sender->answer(s);
  };
  edges_.client.get({&moves::kind(), request.ns, request.name}, lifetime_.bind(on_read));
}

// The report of a verified copy may be on its way, so that copy must not change any more.
Result<bool> VolumeMover::check_incoming(const Object& object, const std::string& directory) const {
  const moves::Move move(object);
  if (Status s = marks_.check_directory(directory, object.uid()); !s) return s.error();
  const auto before = marks_.find(directory);
  if (before && before->state == kIncomingMark) {
    if (before->attempt > move.attempt) return stale_copy();
    return before->attempt == move.attempt && before->verified;
  }
  if (!edges_.files.has_directory(directory)) return false;
  return Error(Code::kInvalid,
               fmt::format("node {} already has the directory {}, whose files may be newer; move "
                           "it away first",
                           move.target, path_of_directory("kubelet", directory)));
}

void VolumeMover::promote(const Object& object, const std::string& round,
                          const MoveFiles::Done& done) {
  const moves::Move move(object);
  const std::string uid(object.uid());
  if (standbys_ == nullptr || promoting_.contains(uid))
    return done(Error(Code::kUnavailable, "the standby isn't ready"));
  bool is_done = true;
  for (const moves::Volume& one : move.volumes) {
    const auto is_verified = check_incoming(object, directory_name(one.name, true));
    if (!is_verified) return done(is_verified.error());
    is_done = is_done && *is_verified;
  }
  if (is_done) return done({});
  auto mark_all = [this, object, move](bool verified) -> Status {
    for (const moves::Volume& one : move.volumes) {
      MoveMark mark = new_mark(kIncomingMark, object, one);
      mark.verified = verified;
      if (Status s = marks_.put(directory_name(one.name, true), mark); !s) return s;
    }
    return {};
  };
  if (Status s = mark_all(false); !s) return done(s);
  promoting_.insert(uid);
  standbys_->clone(move, round, lifetime_.bind([this, uid, mark_all, done](const Status& cloned) {
    promoting_.erase(uid);
    done(cloned ? mark_all(true) : cloned);
  }));
}

Status VolumeMover::admit(const CopyRequest& request, const Object& object,
                          const SenderPtr& sender) {
  enum Word : uint8_t { kVolumeWord, kPhaseWord, kAttemptWord, kBytesWord, kWordCount };
  const std::vector<std::string>& words = request.words;
  moves::Move move(object);
  if (object.uid() != request.uid || !move.is_active() || words.size() < kWordCount ||
      words[kPhaseWord] != move.phase || words[kAttemptWord] != std::to_string(move.attempt))
    return stale_copy();
  if (!move.standby.empty()) {
    if (move.failover || move.phase != moves::kStopping) return stale_copy();
    promote(object, words[kVolumeWord], [sender](Status s) { sender->answer(std::move(s)); });
    return {};
  }
  auto destination = [](const moves::Volume& v) { return directory_name(v.name, v.to_pool()); };
  auto volume = std::ranges::find(move.volumes, words[kVolumeWord], destination);
  if (volume == move.volumes.end()) return Error(Code::kForbidden, "the move has no such volume");
  CopyPass pass{destination(*volume), move.phase == moves::kStopping,
                volume->pool_bytes * storage::kQuotaFactor};
  const auto is_verified = check_incoming(object, pass.directory);
  if (!is_verified) return is_verified.error();
  if (*is_verified) {
    sender->answer({});
    return {};
  }
  if (!edges_.files.has_directory(pass.directory)) {
    const auto bytes = leading_integer<int64_t>(words[kBytesWord]);
    if (Status s = edges_.files.check_room(pass.directory, bytes); !s) return s;
  }
  MoveMark mark = new_mark(kIncomingMark, object, *volume);
  if (Status s = marks_.put(pass.directory, mark); !s) return s;
  mark.verified = true;
  senders_[pass.directory] = sender;
  sender->receive(pass, [this, pass, mark](const Status& received) {
    SenderPtr ended = std::move(senders_.extract(pass.directory).mapped());
    marks_.settle();
    ended->answer(received && pass.last ? marks_.put(pass.directory, mark) : received);
  });
  return {};
}

}  // namespace kubus::kubelet
