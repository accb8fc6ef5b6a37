// A member's log, with its term and vote. Segments only grow: an entry whose index exists replaces
// the tail from there. Entries that arrive during a sync share the next one. One thread.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <span>

#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/store/replication/disk.h"
#include "services/store/replication/log_format.h"

namespace kubus::store {

struct LogLimits {
  size_t segment_bytes = 16 << 20, segment_entries = 16'384;
  // Segments that stay although the tables have them, for members that were away.
  size_t kept_segments = 8;
  size_t cached_bytes = 8 << 20;    // of durable entries
  size_t zeroed_bytes = 256 << 10;  // ahead of small writes, whose sync then needs no metadata
};

class RaftLog {
 public:
  // An empty directory is an empty log with id 0. kInvalid: damaged; names file and offset.
  static Result<std::unique_ptr<RaftLog>> open(std::shared_ptr<Disk> disk, LogLimits limits = {});
  RaftLog(const RaftLog&) = delete;

  // From now on it writes on the lanes "log" and "log-files". `written` is called after each sync,
  // and with an error after which nothing more becomes durable.
  void start(bus::Workers& workers, std::function<void(Status)> written);

  const Identity& identity() const { return identity_; }
  // Blocks until it is durable.
  Status set_identity(const Identity& identity);

  const LogBase& base() const { return base_; }
  uint64_t last_index() const { return base_.index + slots_.size(); }
  uint64_t durable_index() const { return durable_; }
  // 0 if that entry is neither in the log nor its base.
  uint64_t term_at(uint64_t index) const;
  // Whether the log has that entry, or begins after its index.
  bool covers(uint64_t index, uint64_t term) const;
  // These two take the index of an entry. entry() may read the disk.
  EntryType type_at(uint64_t index) const { return slot(index).entry.type; }
  Result<LogEntry> entry(uint64_t index) const;
  // The base that the log would have if it began after `index`.
  LogBase base_at(uint64_t index) const;

  // Replaces everything from `index` on, which is at most last_index() + 1.
  void append(uint64_t index, std::span<const LogEntry> entries);
  // Removes the oldest segments that end at `index` or before, beyond the newest `keep`.
  void trim(uint64_t index, size_t keep);
  // The next entry begins another segment.
  void close_segment() { closed_ = true; }
  const LogLimits& limits() const { return limits_; }

  // Before start(); both block.
  Status write_now();
  // Drops all entries.
  Status reset(const LogBase& base);

 private:
  struct Slot {
    LogEntry entry;  // the data is dropped some time after it is durable, except lists of members
    uint64_t segment = 0;
    uint32_t offset = 0, size = 0;
  };
  struct Segment {
    uint64_t number = 0;
    uint64_t highest = 0;  // index, also of entries that were replaced
    size_t bytes = 0, entries = 0, zeroed = 0;
  };
  struct Group;

  RaftLog(std::shared_ptr<Disk> disk, LogLimits limits) : disk_(std::move(disk)), limits_(limits) {}
  Status recover();
  Status recover_segment(uint64_t number);
  const Slot& slot(uint64_t index) const { return slots_[index - base_.index - 1]; }
  void truncate(uint64_t index);
  Segment& segment_for_next();
  std::shared_ptr<Group> take_group();
  void write_next();
  void on_written(const Group& group);
  void drop_cached();

  std::shared_ptr<Disk> disk_;
  LogLimits limits_;
  bus::Workers* workers_ = nullptr;
  std::function<void(Status)> written_;
  Identity identity_;
  LogBase base_;
  std::deque<Slot> slots_;
  std::deque<Segment> segments_;
  uint64_t next_segment_ = 1;
  bool closed_ = true;
  std::deque<std::pair<uint64_t, Slot>> waiting_;  // by index; not written yet
  bool writing_ = false;                           // stays after a failure
  uint64_t durable_ = 0;
  uint64_t uncached_ = 0;  // entries up to here have no data in memory
  size_t cached_bytes_ = 0;
  Lifetime lifetime_;
};

}  // namespace kubus::store
