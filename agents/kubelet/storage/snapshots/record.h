// What a node's disk says about each snapshot, in pool/snapshots/ID/record.json. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "services/common/kinds/storage/snapshots.h"

namespace kubus::kubelet {

// Times are Unix seconds.
struct SnapshotRecord {
  std::string id, ns, name, note = {};
  snapshots::Reason reason = snapshots::Reason::kManual;
  int64_t time = 0;
  std::vector<snapshots::Volume> volumes = {};  // the first is that of spec.claim
  // Of files that are set aside: the id of the snapshot that is yet to replace them.
  std::string reverts_to = {};
  bool has_left = false;  // the volumes are on another node
  bool is_round = false;  // it is taken from the round `id` of their standby

  // ---- its LocalSnapshot, as the node last saw it ----
  std::string uid = {};  // "": the node must create it
  int64_t listed_at = 0, listed_revision = 0, held_until = 0;
  int64_t released_at = 0;  // 0: it isn't deleted

  bool has_volume(std::string_view volume) const;
  bool operator==(const SnapshotRecord&) const = default;
};
using SnapshotRecords = std::map<std::string, SnapshotRecord, std::less<>>;  // by id

std::string record_text(const SnapshotRecord& record);
// Returns nothing if the text is damaged.
std::optional<SnapshotRecord> read_record(std::string_view text);

}  // namespace kubus::kubelet
