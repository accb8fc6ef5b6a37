// Archive files (FORMAT.md). They are written under a temporary name and renamed when complete, and
// verified while they are read. Blocks; any one thread.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/ids.h"
#include "schemas/lib/base/result.h"
#include "services/history/records/file/entries.h"

namespace kubus::archive {

using Hash = std::array<uint8_t, 32>;

struct FileHeader {
  std::string cluster;
  Revision base;  // all later revisions are included
  Revision to;    // the last one
  Revision from;  // the first requested revision; 0: all
  int64_t time_ns = 0;
  Hash chain{};  // at `base`
  bool with_secrets = false, redacted = false;
  std::string settings = {};  // of the cluster, as JSON; "": the archive has none
  bool old_changes = false;   // it may have old changes and patches
  bool with_attachments = false;
  // Of an excerpt, which has only these resources ("deployments.apps") of one namespace and of the
  // cluster, and the Namespace itself. `ns` "": it is a whole archive.
  std::string ns = {};
  std::set<std::string, std::less<>> resources = {};

  // Whether it has such objects. `in_ns` "": the kind is cluster-wide.
  bool has(std::string_view resource, std::string_view in_ns, std::string_view name) const;
};

// The logs and measurements of nodes, by name.
using Attachments = std::map<std::string, std::string, std::less<>>;
inline constexpr size_t kMaxAttachmentBytes = 48 << 20;

// Returns how many revisions a replay must invent before `next`, for those that an excerpt lacks
// after `last`. A longer gap ends with a jump.
uint64_t revisions_to_fill(uint64_t last, uint64_t next);
inline constexpr uint64_t kMaxFilledRevisions = 5'000'000;

struct FileTrailer {
  uint64_t count = 0;
  Revision last;
  Hash chain{};  // after `last`
};

class FileWriter {
 public:
  // There is no file with that name before finish(). kUnavailable names the path.
  static Result<std::unique_ptr<FileWriter>> create(const std::string& path,
                                                    const FileHeader& header);
  virtual ~FileWriter() = default;  // removes the file unless finish() was called
  // Writes a block of entries, in order.
  virtual Status add(ByteView entries) = 0;
  // Call it after all other entries.
  Status attach(const Attachments& all);
  // Completes the file and renames it. It is durable when this returns.
  virtual Status finish(const FileTrailer& trailer) = 0;
};

class FileReader {
 public:
  // Errors of all functions name file and offset. kInvalid: not an archive, in a newer format,
  // damaged or truncated; kUnavailable: the file can't be read.
  static Result<std::unique_ptr<FileReader>> open(const std::string& path);
  virtual ~FileReader() = default;
  virtual const FileHeader& header() const = 0;
  // Returns the next block of entries, which are well-formed, in order and aligned to 8 bytes.
  // Returns an empty one at the end, after verifying the trailer.
  virtual Result<Payload> next() = 0;
  virtual const FileTrailer& trailer() const = 0;  // at the end
};

// Reads the rest of the file.
Result<Attachments> read_attachments(FileReader& file);

}  // namespace kubus::archive
