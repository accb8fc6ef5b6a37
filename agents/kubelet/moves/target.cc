// Decides whether a source may write into a directory of this node.
#include <fmt/format.h>

#include <algorithm>

#include "agents/kubelet/moves/mover.h"
#include "schemas/lib/base/numbers.h"
#include "services/common/kinds/storage/pools.h"

namespace kubus::kubelet {

void VolumeMover::on_sender(const CopyRequest& request, const SenderPtr& sender) {
  auto on_read = [this, request, sender](const Result<Object>& move) {
    Status s =
        move ? admit(request, *move, sender) : Error(Code::kUnavailable, move.error().message);
    if (!s) sender->answer(s);
  };
  edges_.client.get({&moves::kind(), request.ns, request.name}, lifetime_.bind(on_read));
}

Status VolumeMover::admit(const CopyRequest& request, const Object& object,
                          const SenderPtr& sender) {
  enum Word : uint8_t { kVolumeWord, kPhaseWord, kAttemptWord, kBytesWord, kWordCount };
  const std::vector<std::string>& words = request.words;
  moves::Move move(object);
  Error stale(Code::kConflict, "the move no longer asks for this copy");
  if (object.uid() != request.uid || !move.is_active() || words.size() < kWordCount ||
      words[kPhaseWord] != move.phase || words[kAttemptWord] != std::to_string(move.attempt))
    return stale;
  auto destination = [](const moves::Volume& v) { return directory_name(v.name, v.to_pool()); };
  auto volume = std::ranges::find(move.volumes, words[kVolumeWord], destination);
  if (volume == move.volumes.end()) return Error(Code::kForbidden, "the move has no such volume");
  CopyPass pass{destination(*volume), move.phase == moves::kStopping,
                volume->pool_bytes * storage::kQuotaFactor};
  if (Status s = marks_.check_directory(pass.directory, request.uid); !s) return s;

  auto before = marks_.find(pass.directory);
  if (!before || before->state != kIncomingMark) {
    if (edges_.files.has_directory(pass.directory)) {
      return Error(Code::kInvalid,
                   fmt::format("node {} already has the directory {}, whose files "
                               "may be newer; move it away first",
                               move.target, path_of_directory("kubelet", pass.directory)));
    }
    if (Status s =
            edges_.files.check_room(pass.directory, leading_integer<int64_t>(words[kBytesWord]));
        !s)
      return s;
  } else if (before->attempt > move.attempt) {
    return stale;
  } else if (before->attempt == move.attempt && before->verified) {
    // The source has restarted. Its report may be on its way, so the copy must not change any more.
    sender->answer({});
    return {};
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
