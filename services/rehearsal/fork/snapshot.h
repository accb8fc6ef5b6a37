// The living objects of a cluster at one revision, without the values of Secrets. It is immutable,
// so any number of forks can share it.
#pragma once

#include <cstdint>
#include <memory>

#include "schemas/lib/base/ids.h"
#include "schemas/lib/base/result.h"
#include "services/history/inquiry/source.h"
#include "services/rehearsal/fork/limits.h"

namespace kubus::store {
class MemoryTables;
}

namespace kubus::rehearsal {

class Snapshot {
 public:
  // Reads the latest state in pages, all at one revision. The reader needs the permission to list
  // every kind. The source can be a live cluster or the replay of an export. Blocks.
  // Errors: the source's; kTooLarge beyond Limits::snapshot_bytes; kTimeout once Limits::expired.
  static Result<std::shared_ptr<const Snapshot>> read(inquiry::Source& source,
                                                      const Limits& limits = {});
  ~Snapshot();
  Snapshot(const Snapshot&) = delete;

  Revision revision() const;
  // The source's time when it was read, in Unix nanoseconds. The time of a fork starts there.
  int64_t time_ns() const;
  size_t size() const;  // the number of objects
  // The built-in and custom kinds.
  const schema::Registry& kinds() const;
  // Returns the objects of a kind, ordered by namespace and name. There are no Events and no
  // LastOutputs, and no Problems about certificates that are concealed.
  const std::vector<Object>& objects(const schema::KindInfo& kind) const;
  // Returns an empty Object if there is none.
  Object find(const ObjectKey& key) const;

  // Returns the tables of a store with these objects. Writing them changes no other copy.
  std::shared_ptr<store::MemoryTables> copy_of_tables() const;

 private:
  struct Contents;
  explicit Snapshot(std::unique_ptr<Contents> contents);
  std::unique_ptr<Contents> contents_;
};

}  // namespace kubus::rehearsal
