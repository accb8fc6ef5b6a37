// The state machine of the store: revisions, batches, reads, and an overlay of what is in the
// journal but not in the tables yet. Deterministic: time comes from the Clock, order from the loop.
//
//   begin() → Transaction → commit() ── journal (one sync) ──► done(Committed) ── apply (later) ──►
//   tables
//
// Loop thread only. Destroying it is a crash: open() recovers what was journaled.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bus/ports/ports.h"
#include "schemas/lib/base/result.h"
#include "services/common/host/secrets/keyring.h"
#include "services/store/engine/engine.h"
#include "services/store/journal/journal.h"
#include "services/store/state/audit_puts.h"
#include "services/store/state/batch.h"
#include "services/store/state/purge.h"
#include "services/store/state/view.h"

namespace kubus::store {

struct StateOptions {
  std::string cluster_id;  // must match an existing store's; "" : any
  // The tables are written once this many changes or bytes wait, or the first has waited this long.
  // Each write copies every page that it touches, so few large ones cost less than many small ones.
  size_t apply_changes = 32'768;
  size_t apply_bytes = 32 << 20;
  bus::Duration apply_delay = std::chrono::seconds(1);
  // The same while only changes of Leases wait, which is all that a cluster at rest writes.
  bus::Duration lease_apply_delay = std::chrono::minutes(5);
  // saturated() turns true once more bytes wait.
  size_t overlay_bytes = 96 << 20;
  // Changes beyond both limits are compacted. For Leases see revision_limits.h.
  uint64_t keep_revisions = 1'000'000;
  bus::Duration keep_time = std::chrono::hours(24);
  // Limits at any age: revisions, and bytes on disk for records and what finds them. Living objects
  // count too, but are always kept. For followers, so are the newest keep_least revisions, as far
  // as their events fit into keep_least_bytes. A disk that is nearly full lowers keep_bytes.
  uint64_t keep_revisions_max = 4'000'000;
  uint64_t keep_bytes = uint64_t{4} << 30;
  uint64_t keep_least = 10'000;
  uint64_t keep_least_bytes = 16 << 20;
  uint32_t compact_step = 2048;  // revisions per apply
  // By a kind's number: past values older than that are pruned, earlier than the rest of the
  // history.
  std::map<uint16_t, bus::Duration> keep_kinds;
  // The same by a custom kind's name. It is added to `keep_kinds` when the kind is defined.
  std::map<std::string, bus::Duration> keep_custom_kinds;
  // The limits of old changes (old_changes.h). Without a time, none are added and none expire.
  std::optional<bus::Duration> keep_changes;
  uint64_t keep_changes_bytes = uint64_t{1} << 30;
  bus::Duration remember_requests = std::chrono::minutes(10);
  size_t remember_requests_max = 200'000;
  // Reads the encryption keys of confidential bodies, at the start and for re-encryption. Not set:
  // bodies are kept in plain.
  std::function<Result<secrets::KeyRing>()> read_keys;
  // For readers of archives: encrypted bodies stay closed; objects show their metadata alone.
  bool closed_secrets = false;
};

// Which writes are possible now.
enum class Room : uint8_t {
  kOk,
  kDeletesOnly,  // the disk or the map is nearly full
  kNone,         // the journal failed or the disk is full: only reads
};

class KindSnapshot;
class OldChanges;

// The outcome of an earlier write request.
struct PastRequest {
  std::vector<Revision> revisions;  // of its changes, in order
  bool committed = false;           // false: still on its way to the disk
};

// How far the re-encryption of confidential bodies is.
struct ReEncryptionProgress {
  uint64_t key = 0;      // the id of the newest key
  uint64_t changed = 0;  // bodies that were re-encrypted
  uint64_t left = 0;     // revisions to inspect
  bool done = false;
};

struct StateStats {
  uint64_t batches = 0, changes = 0, applies = 0, applied_changes = 0, compacted = 0, syncs = 0;
  size_t overlay_bytes = 0, overlay_changes = 0;
  uint64_t engine_used = 0, engine_size = 0;  // bytes of the map
  uint64_t free_bytes = 0;                    // of the disk or the map, whichever has less
  uint64_t past_bytes = 0;                    // what StateOptions::keep_bytes bounds
  uint64_t old_bytes = 0;                     // what StateOptions::keep_changes_bytes bounds
  uint64_t pruned = 0;                        // versions whose values were too old for their kind
  uint64_t history_room = 0;  // bytes that the history has on this disk, or could take
  bool lost_journal = false;  // its newest segment was missing at the start
};

// What a follower of a replicated store is told about the leader's work.
struct Following {
  std::function<void(const schema::KindInfo&, Revision)> change;
  // Of State::commit(), with its time. Also for batches that the tables have already.
  std::function<void(const Payload& note, int64_t time_ns)> note;
};

// Numbers of a replicated store's writes of the tables.
struct TableWrites {
  uint64_t last = 0;
  uint64_t last_rewrite = 0;  // values of the history are the same after all later ones
};

class State {
 public:
  using Done = std::function<void(Result<Committed>)>;

  // Opens the engine and the journal. kInvalid: damaged (names file and offset), of a newer format,
  // or a confidential body can't be decrypted; kConflict: another cluster's; kUnavailable: I/O.
  static Result<std::unique_ptr<State>> open(bus::Ports ports, std::unique_ptr<Engine> engine,
                                             std::unique_ptr<Journal> journal,
                                             StateOptions options);
  ~State();
  State(const State&) = delete;

  View committed() const;          // for readers: durable changes only
  View latest() const;             // for the executor: all changes so far
  OldChanges old_changes() const;  // valid within one callback
  uint32_t format() const;         // of the tables (formats.h)

  // The objects of a kind, in a namespace or (nullopt) everywhere, as committed() has them, for a
  // reader on another thread. Readers must not be pinned. kUnavailable: try later.
  Result<std::shared_ptr<const KindSnapshot>> snapshot(const schema::KindInfo& kind,
                                                       const std::optional<std::string>& ns) const;

  // Pins readers to a revision: committed() is the state at that time, with nothing behind it,
  // until the next call. Nothing may be written afterwards. kExpired below what can be read,
  // kBadRequest ahead of it.
  Status pin_readers(Revision revision);
  // All durable changes, whatever readers are pinned to.
  View unpinned() const;
  // The notices that nodes got of that change.
  std::vector<Published::Notice> notices_of(Revision revision) const;
  // All lanes of resources, namespaces and nodes that ever had an event.
  std::vector<Lane> all_lanes() const;

  // Returns whether the next change jumps (bus/jumps.h): the state was restored or recovered.
  bool must_jump() const;
  // Differs after each restore or recovery; "" before the first.
  const std::string& history_id() const;
  // Opens a batch; the last one must be committed or destroyed.
  Transaction begin();
  // Closes the batch and journals it. `done` is called once, in the order of the commits: with
  // Committed, or with kUnavailable if the journal failed. Then neither this batch nor any later
  // one happened, and latest() drops them. An empty transaction writes nothing and finishes in
  // order. `note`, for the leader of a replicated store only, is committed with the batch.
  void commit(Transaction transaction, Done done, Buffer note = {});

  // With a shared journal, the state begins as a follower: it takes no writes, purges or
  // re-encryption, and changes only as the journal says.
  bool is_replicated() const;
  void set_following(Following following);
  // `f` returns the last write of the tables that all members are known to have.
  void set_written_everywhere(std::function<uint64_t()> f);
  // `f` returns the smallest StateStats::history_room of the members.
  void set_members_room(std::function<uint64_t()> f);
  // `f` returns whether all members have reported that they read that format.
  void set_members_read(std::function<bool(uint32_t format)> f);
  // The journal must have delivered all that former leaders committed.
  void lead();
  // Commits that are under way fail, although they may still happen.
  void follow();
  TableWrites table_writes() const;
  // Whether it couldn't serve as leader: the tables can't be written, the disk is nearly full, or a
  // key is missing.
  bool is_impaired();

  const std::string& cluster_id() const;
  Room room() const;
  std::string room_reason() const;  // the message for refused writes; "" if kOk
  // Whether the history gives way to keep the disk of any member from filling up, or would if
  // `more_bytes` of it were taken.
  bool is_short_of_disk(uint64_t more_bytes = 0) const;
  // True while more waits for the tables than this part of the limit. on_relief's callback runs
  // once less than the limit waits.
  bool saturated(size_t percent = 100) const;
  void on_relief(std::function<void()> f);

  std::optional<PastRequest> remembered(std::string_view actor, std::string_view request_id) const;

  // Returns the lanes with committed changes since the last call, and their heads, for head
  // messages. The cluster's comes first.
  std::vector<std::pair<Lane, Revision>> take_moved_lanes();

  // Returns up to `limit` living objects of a kind, oldest first: those created before a time (unix
  // ns), and those in excess of `keep`. For kinds with a limited number of objects, such as
  // Kubernetes Events, whose oldest are deleted. Starts at objects created in revision `*from`,
  // and moves that past the deleted ones, so that the next call doesn't scan them again.
  std::vector<View::Name> oldest(const schema::KindInfo& kind, int64_t before_ns, uint64_t keep,
                                 size_t limit, Revision* from) const;

  // Reads the keys again; if there is a newer one, re-encrypts all confidential bodies under it, in
  // steps. Call again for the progress. kBadRequest: no keys are configured, or one that is still
  // in use is missing.
  Result<ReEncryptionProgress> re_encrypt();

  // Starts removing values from past versions of an object, in steps: first it collects them, then,
  // if the present version holds none of them, it rewrites the versions that do. kConflict: another
  // purge is running; kNotFound: the object has no history.
  Result<PurgeProgress> purge(PurgeQuery query);
  PurgeProgress purge_progress() const;  // of the last one
  // Sets a callback for purges that have finished and changed something.
  void on_purged(std::function<void(const PurgeQuery&, const PurgeProgress&)> f);

  void set_audit_source(AuditSource source);
  // Call when the source has become urgent.
  void write_audit();
  // The audit's committed rows, in the order of keys.
  void read_audit(const std::function<void(ByteView)>& each) const;

  // Defers compaction for some seconds, unless the history is far beyond its bounds: somebody reads
  // all of it, page by page.
  void defer_compaction();
  // Compacts up to `horizon` in steps, in addition to what the options demand.
  void compact_to(Revision horizon);
  // Calls `done` once everything committed is in the tables: for a clean shutdown or a backup.
  void flush(std::function<void(Status)> done);
  // Verifies all records in the tables against the chain hash. For tests and tools.
  Status verify() const;

  StateStats stats() const;

 private:
  struct Parts;
  explicit State(std::unique_ptr<Parts> parts);
  std::unique_ptr<Parts> parts_;
};

}  // namespace kubus::store
