// Decides whether a change destroys data. Every command that deletes or reverts asks here, and
// names the answer before it acts.
#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "schemas/lib/object.h"
#include "services/history/inquiry/source.h"

namespace kubus::inquiry {

// A write that hasn't been sent yet.
struct ProposedWrite {
  ObjectKey key;
  boost::json::value patch = nullptr;  // a merge patch or an applied manifest; null: a deletion
  bool orphans = false;                // the deletion leaves the dependents
};

enum class DataFate : uint8_t {
  kStays,     // there is no volume yet, or its policy retains the data
  kExposed,   // it stays for now, but something that protected it ends
  kWaits,     // the files are deleted after the waiting time
  kDeleted,   // without a waiting time
  kStranded,  // the files stay on a machine that leaves the cluster
  kUnknown,   // the reader may not see the volume or the claims
};

struct DataLoss {
  // A claim, a snapshot, a standby, a Queue, a volume without a claim, or an unreadable namespace.
  ObjectKey holder;
  DataFate fate = DataFate::kUnknown;
  std::string volume = {}, node = {};    // "": there is none, or it isn't known
  std::string former_claim = {};         // of a volume without one: "shop/data"
  std::vector<ObjectKey> causes = {};    // of the proposed writes
  std::vector<std::string> limits = {};  // if the holder is the ClusterSettings: its lowered fields
  std::string backup = {};               // of a stranded claim: see OnlyCopy::sentence
  std::string standby = {};              // of a stranded claim: see OnlyCopy::standby

  bool destroys() const { return fate != DataFate::kStays; }
  // "pvc/data in shop: its files on n2 are deleted at once"
  std::string text() const;
};

// Returns an entry for each claim, volume, snapshot and Queue that the writes delete or expose:
// directly, with a namespace, definition, owner or node, or by shrinking a StatefulSet. The claims
// of ephemeral volumes are parts of their Pods, and don't count. An automatic snapshot counts only
// if a write names it, and a VolumeStandby only while its source is down.
Result<std::vector<DataLoss>> data_losses(Source& source, const std::vector<ProposedWrite>& writes);

// The parts of that decision for callers that have watched the writes, as a rehearsal does.
// Returns what the deletion of its claim does to a volume; `volume` empty: it can't be read.
DataFate fate_after_claim(const Object& volume);
// Returns what the new reclaim policy does to it.
DataFate fate_under_policy(const Object& volume, std::string_view policy);
// Whether the volume is a directory or device of this node, and leaves the cluster with it.
bool lies_on(const Object& volume, const Object& node);
DataLoss loss_of_volume(const Object& volume, DataFate fate);
// Returns what the deletion of a LocalSnapshot does. Unless a write names it, the holder is the
// VolumeSnapshot that owns it, if any.
DataLoss loss_of_snapshot(const Object& snapshot, bool is_named, const schema::Registry& kinds);
// The same if that node leaves the cluster.
DataLoss loss_with_node(const Object& snapshot, std::string_view node,
                        const schema::Registry& kinds);
// Returns what the end of a VolumeStandby does. `source` is that Node; empty: it is gone.
DataLoss loss_of_standby(const Object& object, const Object& source);

}  // namespace kubus::inquiry
