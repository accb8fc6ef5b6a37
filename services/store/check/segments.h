// Reads the journal's segment files without its lock, while a store may write them.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"
#include "services/store/journal/journal.h"

namespace kubus::store {

// The start of each kInvalid error of Segments.
inline constexpr char kJournalFault[] = "journal: ";

class Segments {
 public:
  // Reads all files. kInvalid: a batch that no store can have written; kUnavailable: I/O.
  Status read(const std::string& directory);

  // Compares a record of the tables, given its digest and the chain behind it, with the batch of
  // that revision. kInvalid names file, offset and revision.
  Status compare(uint64_t revision, const Chain& event, const Chain& after) const;
  // Checks that batches behind the tables continue them without a gap.
  Status follow(uint64_t applied, const Chain& chain);

  uint64_t last() const { return last_; }  // that continues the tables; 0: none
  size_t files() const { return files_; }

 private:
  struct Batch {
    uint64_t first = 0, last = 0;
    Chain chain{};                // behind it, as the file says
    std::vector<Chain> digests;   // what the chain covers, in order
    std::vector<size_t> records;  // of each revision: the index of its event's digest
    std::string where;            // file and offset
  };
  struct Gap {
    std::string where;  // no sound batch is there
    uint64_t expected = 0;
    uint64_t later = 0;  // the last revision of one that knew those before it to be durable
  };

  Status read_file(const std::string& path, uint64_t first);
  Status add(const std::string& where, uint64_t first, uint64_t last, ByteView body,
             const Chain& chain);

  std::map<uint64_t, Batch> batches_;  // by first revision
  std::vector<Gap> gaps_;              // behind the last sound batch of each file
  uint64_t last_ = 0;
  size_t files_ = 0;
};

}  // namespace kubus::store
