// What a node's disk says about a VolumeStandby, and what a source says about a round. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "services/common/kinds/storage/standbys.h"

namespace kubus::kubelet {

enum class StandbyRole : uint8_t {
  kSource,
  kReplica,
  kSpare,    // the pair has ended, but the next one may use its rounds
  kPromoted  // the same, and the volumes were switched to this node
};

// Times are Unix seconds.
struct StandbyRecord {
  StandbyRole role = StandbyRole::kSpare;
  std::string uid, ns, name;
  std::string peer, endpoint;  // of the other node
  std::vector<moves::Volume> volumes;
  std::string restore = {};              // of the cluster, when the source's files were last valid
  std::vector<std::string> rounds = {};  // the newest is first
  int64_t copy_time = 0;                 // of that round; 0: this pair has no copy
  int64_t compared_at = 0, ended_at = 0;
  bool is_paired =
      false;  // of a source: the standby has confirmed it, so a switch can supersede it
  bool was_cloned = false, is_damaged = false;  // of a standby's copy
  // Of a source: the standby's round if the files lack it, and such a round that root has given up.
  std::string newer_round = {}, given_up_round = {};
  // Of a source: it wants a lease. Its key stays afterwards, and the standby has the key's digest.
  bool is_automatic = false;
  std::string pair_key = {}, key_digest = {};

  bool is_active() const { return role == StandbyRole::kSource || role == StandbyRole::kReplica; }
  bool has_volume(std::string_view volume) const;
  bool shares_volume(const StandbyRecord& other) const;
  ObjectKey key() const { return {&standbys::kind(), ns, name}; }
};

StandbyRecord new_standby_record(StandbyRole role, const Object& standby);
std::string record_text(const StandbyRecord& record);
// Returns nothing if the text is damaged.
std::optional<StandbyRecord> read_standby_record(std::string_view text);

// One volume of a round, in the words of its ticket.
struct RoundOffer {
  std::string volume, round;
  std::string parent;  // "": a full copy. `round`: nothing has changed, and no stream follows
  int64_t time = 0;
  // An earlier round that the source is reading, and at last the digest of all its volumes.
  std::string compared = {}, digest = {};
  bool is_first = false;  // the source remembers no round, as after a restore of its disk
  // The standby's round that this one may replace, because the source's files have gone through
  // it. "": the standby had no copy. Not set: the source can't prove that, or runs release 0.4.0.
  std::optional<std::string> follows = {};

  std::vector<std::string> words() const;
  // Returns nothing unless the names of rounds are safe in a path.
  static std::optional<RoundOffer> of_words(const std::vector<std::string>& words);
};

// One volume of a LocalSnapshot, which is sent like a round whose name is its id.
struct SnapshotOffer {
  std::string id, name;
  int64_t time = 0;
  std::vector<std::string> volumes = {};
  std::string volume = {}, parent = {};

  // The first word is no volume's name, so release 0.4.0 refuses them.
  std::vector<std::string> words() const;
  // Returns nothing for the words of a round, and unless all names are safe.
  static std::optional<SnapshotOffer> of_words(const std::vector<std::string>& words);
};

enum class OfferStep : uint8_t { kAccept, kRefuse, kSetCopyAside };
// Decides what a standby does, whose copy from this source is `round`; "": it has none.
OfferStep step_for_offer(const RoundOffer& offer, const std::string& round);

}  // namespace kubus::kubelet
