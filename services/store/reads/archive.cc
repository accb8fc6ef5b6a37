// archive: the stored records, page by page. The first reply has no records; it has the start of
// the archive and the hash chain at that point. The continue token is the last revision sent.
// A client that sets `force` can read patches. If the first reply has a count, it also has the
// marks of purged namespaces, and the client requests the old changes with `backward` after the
// records.
#include <algorithm>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/history/records/delta.h"
#include "services/history/records/file/entries.h"
#include "services/history/redaction/masking.h"
#include "services/store/reads/reads.h"
#include "services/store/state/formats.h"
#include "services/store/state/old_changes.h"

namespace kubus::store {
namespace {

constexpr size_t kPageBytes = 1 << 20, kMaxPageBytes = 2 << 20;
// Masking decodes objects on the loop, and a delta expands to about twenty times its size.
constexpr size_t kMaskedPageBytes = 8 << 10;

Result<Revision> last_sent(std::string_view token) {
  auto n = parse_integer<uint64_t>(token);
  if (!n) return Error(Code::kBadRequest, "the continue token is malformed");
  return Revision(*n);
}

Result<Masking> masking_of(const wire::Operation& op, const schema::Registry& kinds) {
  std::vector<std::string> paths;
  for (flatbuffers::uoffset_t i = 0; op.paths() != nullptr && i < op.paths()->size(); ++i)
    paths.emplace_back(text_of(op.paths()->Get(i)));
  return Masking::of(paths, kinds);
}

Payload copied(const Chain& chain) {
  return Payload::copy_of(chain);
}

Status check_range(const View& view, Revision after, Revision to) {
  if (after && after < view.compacted()) {
    return Error(Code::kExpired, "revision " + std::to_string(after.value()) +
                                     " has been compacted; the oldest is " +
                                     std::to_string(view.compacted().value()));
  }
  if (to > view.revision()) {
    return Error(Code::kBadRequest, "revision " + std::to_string(to.value()) +
                                        " lies ahead; the present is " +
                                        std::to_string(view.revision().value()));
  }
  return to < view.compacted() ? Status() : view.readable_at(to);
}

// Old changes of a masked kind lose all their values.
ArchivePage page_of_old(const OldChanges& old, Revision after, Revision to,
                        const Masking& masking) {
  constexpr size_t kMaxChanges = 256;
  ArchivePage page{.complete = true};
  size_t work = 0;  // bytes
  for (uint64_t revision : old.after(after.value(), kMaxChanges)) {
    if (revision > to.value() || work >= kPageBytes / 2) break;
    Buffer bytes = old.encoded(revision);
    auto change = masking.empty() ? std::nullopt : OldChange::decode(bytes);
    work += bytes.size() + (change ? change->event.size() : 0);
    if (change && masking.covers(change->kind)) {
      change->drop_values();
      bytes = change->encode();
    }
    archive::append_entry(&page.entries, {revision, bytes, archive::Entry::Secret::kOldChange});
    page.last = Revision(revision);
    page.complete = false;
  }
  return page;
}

Payload entries_of_purge_marks(const OldChanges& old) {
  Buffer out;
  for (const auto& [ns, revision] : old.purge_marks())
    archive::append_entry(&out, {revision, as_bytes(ns), archive::Entry::Secret::kPurgeMark});
  return Payload(std::move(out));
}

// Records of matching objects become full records. A masked one keeps the digest of the original
// event, like a purged one, so the hash chain still verifies.
Result<Buffer> masked_page(const Masking& masking, const View& view, ByteView page) {
  Buffer out;
  archive::Entries entries(page);
  while (auto entry = entries.next()) {
    auto record = archive::decode_record(entry->record);
    KUBUS_CHECK(record);
    const uint16_t kind = record->header.kind;
    const Payload event = masking.covers(kind) ? view.event(Revision(entry->revision)) : Payload();
    std::string whole;
    if (!event.empty() &&
        masking.covers(kind, text_of(flatbuffers::GetRoot<wire::Event>(event.data())->name()))) {
      const auto masked = masking.mask(kind, event.view());
      if (!masked) return masked.error();
      const archive::Digest digest = archive::event_digest(*record, event.view());
      whole = archive::encode_record(record->header, *masked ? ByteView(**masked) : event.view(),
                                     record->notices,
                                     *masked || !record->digest.empty() ? &digest : nullptr);
      entry->record = as_bytes(whole);
    }
    archive::append_entry(&out, *entry);
  }
  return out;
}

Buffer without_patches(const View& view, ByteView page) {
  Buffer out;
  archive::Entries entries(page);
  while (auto entry = entries.next()) {
    std::string whole;
    if (auto record = archive::decode_record(entry->record); record && archive::is_patch(*record)) {
      whole = archive::encode_whole(*record, view.event(Revision(entry->revision)).view());
      entry->record = as_bytes(whole);
    }
    archive::append_entry(&out, *entry);
  }
  return out;
}

}  // namespace

Status run_archive(Scope& s) {
  View view = s.env.state.committed();
  Revision to = s.op.revision() == 0 ? view.revision() : Revision(s.op.revision());
  Revision after(s.op.after());
  if (Status st = check_range(view, after, to); !st) return st;
  to = view.last_change_at(to);
  auto masking = masking_of(s.op, s.env.ports.kinds);
  if (!masking) return masking.error();
  s.out->revision = s.out->head = to;
  s.out->oldest = view.compacted();
  std::string_view token = text_of(s.op.continue_token());
  bool has_old = s.env.state.format() >= kOldChangesFormat;
  s.out->count = has_old && s.op.force() ? 1 : 0;
  if (token.empty()) {
    s.out->chain = copied(view.chain_at_horizon());
    // Compaction may erase a mark before the last page is read.
    if (has_old && s.op.force()) s.out->archive = entries_of_purge_marks(s.env.state.old_changes());
    s.out->continue_token = std::to_string(after.value());
    return {};
  }
  auto sent = last_sent(token);
  if (!sent) return sent.error();
  if (s.op.force() && s.op.backward()) {
    ArchivePage old =
        page_of_old(s.env.state.old_changes(), *sent, Revision(s.op.revision()), *masking);
    s.out->archive = Payload(std::move(old.entries));
    if (!old.complete) s.out->continue_token = std::to_string(old.last.value());
    return {};
  }
  s.env.state.defer_compaction();
  size_t bytes = s.op.max_bytes() == 0 ? kPageBytes : s.op.max_bytes();
  bool expands = has_old && !s.op.force();
  bytes = std::min(bytes, masking->empty() && !expands ? kMaxPageBytes : kMaskedPageBytes);
  ArchivePage page = view.archive(*sent, to, s.op.with_secrets(), bytes);
  if (expands) page.entries = without_patches(view, page.entries);
  if (!masking->empty()) {
    auto masked = masked_page(*masking, view, page.entries);
    if (!masked) return masked.error();
    page.entries = *std::move(masked);
  }
  s.out->archive = Payload(std::move(page.entries));
  if (!page.complete) {
    s.out->continue_token = std::to_string(page.last.value());
  } else if (to == view.revision() && !view.past()) {
    s.out->chain = copied(view.chain_at_end());
  }
  return {};
}

}  // namespace kubus::store
