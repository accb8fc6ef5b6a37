// The segment files of a directory: reads them back, writes frames, creates, recycles and removes
// files. Blocking. The lane "journal" writes, "journal-files" does the rest; one thread at a time,
// unless a comment says otherwise.
#pragma once

#include <atomic>
#include <deque>
#include <mutex>
#include <string>
#include <vector>

#include "services/store/journal/segment.h"
#include "services/store/journal/segment_format.h"

namespace kubus::store {

class SegmentFiles {
 public:
  explicit SegmentFiles(SegmentOptions options) : options_(std::move(options)) {}
  ~SegmentFiles();
  SegmentFiles(const SegmentFiles&) = delete;

  Status open();  // creates and locks the directory
  Result<std::vector<Durable>> recover(Revision applied, const Chain& chain,
                                       const Journal::Replay& replay);
  bool lacks_end() const { return lacks_end_; }
  // Writes the group and makes it durable.
  Status write(std::span<const JournalEntry> group, std::vector<Durable>* durable);
  // Closes the present segment, if there is one: the next group begins another. Segments that begin
  // at `scrub` or before are zeroed when they become free.
  void close_segment(Revision scrub);
  // Creates a spare if there is none. May run beside write().
  void prepare();
  // Turns segments that end at `applied` or before into spares, or removes them. May run beside
  // write().
  void release(Revision applied);
  // Stops all writing.
  void stop() { stopped_ = true; }

 private:
  struct Segment {
    std::string path;
    Revision first, last;
    uint64_t size = 0;
  };
  struct Recovery;

  Status recover_segment(const Segment& segment, bool is_last, Recovery* r);
  Status find_segments(std::vector<Segment>* segments);
  Status check_tail(const Segment& segment, ByteView file, uint64_t id, size_t offset) const;
  Status roll(Revision first, size_t needed);
  Revision noted_newest() const;
  void note_newest(Revision first);
  std::optional<uint64_t> renew_header(int fd, Revision first);
  Status put_header(int fd, const std::string& path, Revision first);
  Result<std::string> take_file(uint64_t size);
  Result<std::string> make_file(uint64_t size);
  bool zero(const Segment& segment);
  std::string spare_or_empty(uint64_t size);
  Status sync_current();
  Error failed(const std::string& what, const std::string& path) const;

  SegmentOptions options_;
  int lock_ = -1, directory_ = -1;
  std::atomic<bool> stopped_ = false;
  bool lacks_end_ = false;

  // The lane "journal" alone.
  int fd_ = -1;
  Segment current_;
  uint64_t id_ = 0, offset_ = 0, synced_ = 0;
  Chain chain_{};
  std::vector<std::string> never_used_;  // segments that a crash left without a frame

  std::mutex creating_;  // held while a file is created; taken before `mutex_`

  std::mutex mutex_;  // guards what follows
  uint64_t next_id_ = 1, next_spare_ = 1;
  Revision newest_;  // the first revision of the segment that the lock file names
  Revision scrub_to_;
  bool scrub_free_ = false;
  std::deque<Segment> closed_;
  std::vector<Segment> free_;
};

}  // namespace kubus::store
