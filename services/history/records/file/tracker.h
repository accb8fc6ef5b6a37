// Computes the hash chain over the entries of an archive.
#pragma once

#include "services/history/records/chain.h"
#include "services/history/records/file/file.h"
#include "services/history/records/file/unpacker.h"

namespace kubus::archive {

// The digests of an entry that the hash chain covers.
struct Digests {
  Digest event{}, secret{};
  bool has_secret = false;
  // Returns false if the entry's secret is malformed.
  bool take(const Entry& entry, const Record& record, ByteView event);
  bool take_secret(const Entry& entry);
  Chain after(const Chain& chain) const;
};

class ChainTracker {
 public:
  // `base`: the chain starts after this revision.
  ChainTracker(Revision base, const Chain& chain) : base_(base), chain_(chain) {}
  // Returns false for a record in an unknown format, and for a delta without its base.
  bool add(const Entry& entry);
  const Chain& chain() const { return chain_; }
  // The event of the entry added last.
  ByteView event() const { return event_; }

 private:
  Revision base_;
  Chain chain_;
  Unpacker unpacker_;
  ByteView event_;
};

}  // namespace kubus::archive
