// The entries of which pages of the verb Archive and blocks of archive files consist (FORMAT.md).
#pragma once

#include <cstdint>
#include <optional>

#include "schemas/lib/base/bytes.h"

namespace kubus::archive {

struct Entry {
  enum class Secret : uint8_t {
    kNone,
    kBody,        // of a confidential object, as stored
    kDigest,      // the body is omitted; the hash chain needs only its digest
    kOldChange,   // there is none, and `record` is an old change as the store encodes it
    kPurgeMark,   // there is none, and `record` names a namespace that is purged up to `revision`
    kAttachment,  // `record` is the name of one, and `secret` its content
    kEvent,       // `record` is only an event; `secret` is empty, or its unencrypted body
  };
  uint64_t revision = 0;
  ByteView record;
  Secret what = Secret::kNone;
  ByteView secret;

  bool is_record() const { return what <= Secret::kDigest; }
};

void append_entry(Buffer* to, const Entry& entry);

// Iterates over entries. They point into `bytes`; records are aligned to 8 bytes if `bytes` is.
class Entries {
 public:
  explicit Entries(ByteView bytes) : rest_(bytes), size_(bytes.size()) {}
  // Returns nullopt at the end, and for a malformed entry, after which bad() is true.
  std::optional<Entry> next();
  bool bad() const { return bad_; }
  size_t offset() const { return size_ - rest_.size(); }

 private:
  ByteView rest_;
  size_t size_;
  bool bad_ = false;
};

}  // namespace kubus::archive
