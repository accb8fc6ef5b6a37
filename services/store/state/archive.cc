// Pages of stored records.
#include "schemas/lib/base/check.h"
#include "services/history/records/file/entries.h"
#include "services/store/state/context.h"

namespace kubus::store {

using archive::Entry;

ArchivePage View::archive(Revision after, Revision to, bool with_secrets, size_t max_bytes) const {
  ArchivePage page;
  page.last = after;
  page.entries.reserve(max_bytes + max_bytes / 4);
  Merged m = context_->tables.merged(Keyspace::kJournal, limit_);
  for (m.seek_from(revision_key(after.next())); m.valid(); m.next()) {
    Entry entry{read_u64(m.key(), 0), m.value(), Entry::Secret::kNone, {}};
    if (entry.revision > to.value()) break;
    if (page.entries.size() >= max_bytes) return page;
    auto record = decode_record(entry.record);
    KUBUS_CHECK(record);
    // Its base was sent with an earlier page, perhaps with values that were purged since.
    std::string whole;
    const RecordHeader& header = record->header;
    if (header.format == RecordHeader::kDelta && !record->digest.empty() &&
        header.base <= after.value()) {
      Payload event = context_->tables.event_of(Revision(entry.revision),
                                                context_->tables.payload_of(m), *record, limit_);
      whole = archive::encode_whole(*record, event.view());
      entry.record = as_bytes(whole);
    }
    Chain digest{};
    if ((record->header.flags & RecordHeader::kSecret) != 0) {
      auto body = context_->tables.peek(Keyspace::kSecrets, as_text(m.key()), limit_);
      // A record that is only kept as a base has no body any more.
      if (body) entry.what = with_secrets ? Entry::Secret::kBody : Entry::Secret::kDigest;
      if (body && !with_secrets) digest = archive::digest_of(*body);
      if (body) entry.secret = with_secrets ? *body : ByteView(digest);
    }
    archive::append_entry(&page.entries, entry);
    page.last = Revision(entry.revision);
  }
  page.complete = true;
  return page;
}

Chain View::chain_at_horizon() const {
  return context_->tables.compacted().chain;
}

Chain View::chain_at_end() const {
  return context_->chain;
}

}  // namespace kubus::store
