// The marks on directories that aren't, or may no longer be, the valid copy of their volume. They
// are on the node's disk, so they hold without the control plane and after a restore of its store.
// services/common/kinds/storage/moves.h has the rules. Loop thread only.
#pragma once

#include <optional>
#include <set>

#include "agents/kubelet/storage/moves/move_files.h"
#include "bus/kit/client.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/kinds/storage/moves.h"

namespace kubus::kubelet {

inline constexpr std::string_view kFencedMark = "fenced", kIncomingMark = "incoming",
                                  kOutdatedMark = "outdated";

struct MoveMark {
  std::string state;
  std::string ns, move, uid, restore, target;  // of the move
  std::string volume_uid, kept_as;
  int64_t attempt = 0;
  bool verified = false;  // false: the switch can't have happened
  bool in_place = false;  // the source is the target
  bool to_pool = false, by_standby = false;
  bool operator==(const MoveMark&) const = default;
};

MoveMark new_mark(std::string_view state, const Object& move, const moves::Volume& volume);

class MoveMarks {
 public:
  struct Edges {
    kit::Client& client;
    MoveFiles& files;
    // Returns whether work in progress relies on the mark.
    std::function<bool(const std::string& directory, const MoveMark&)> is_needed;
    std::function<void()> on_settled;
    // Returns whether the source of a standby will set the volume's old files aside.
    std::function<bool(const std::string& volume)> has_standby;
  };
  MoveMarks(bus::Ports ports, Edges edges, std::string node);

  std::optional<MoveMark> find(const std::string& directory) const;
  Status put(const std::string& directory, const MoveMark& mark);
  // Returns why nothing may read, change or delete the volume's files now, except the move
  // `but_uid`. kInvalid: only a person can change that.
  Status check_free(const std::string& volume, std::string_view but_uid = "") const;
  // The same for one directory of a volume (move_files.h), which may be the copy of a conversion.
  Status check_directory(const std::string& directory, std::string_view but_uid) const;
  // The same for the volume's directory in or outside the pool, and refuses it if its files have
  // left.
  Status check_usable(const std::string& volume, bool pooled, std::string_view but_uid = "") const;
  // Removes the mark of a copy that this PersistentVolume of the node makes valid.
  void adopt(const Object& volume);
  // Finds out how the marks' moves have ended, and acts on it. Repeats while one is undecided.
  void settle(bus::Duration delay = {});

  // check_free() asks it too, if it is set. Reverts and standbys keep users out with it.
  std::function<Status(const std::string& volume)> other_fence;

 private:
  Status check_mark(const std::string& directory, const MoveMark& mark,
                    std::string_view but_uid) const;
  void read_outcome(const std::string& directory, const MoveMark& mark);
  // `outcome` is the move's phase, or kSourceRemoved.
  void decide(const std::string& directory, const MoveMark& mark, const std::string& outcome,
              const std::vector<Object>& own_volumes);
  void finish(const std::string& directory, const Status& files, const std::string& next_mark);

  bus::Ports ports_;
  Edges edges_;
  std::string node_;
  std::optional<std::string> restore_;  // of the cluster, as last read
  std::set<std::string> changing_;      // directories that are being renamed or deleted
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
