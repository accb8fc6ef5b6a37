#include "services/store/member/log_journal.h"

#include <cstring>

#include "schemas/lib/base/check.h"

namespace kubus::store {
namespace {

enum class RecordKind : uint32_t { kBatch = 1, kTableWrite = 2 };

// The body follows, then the note.
struct RecordHead {
  RecordKind kind = RecordKind::kBatch;
  uint32_t note_size = 0;
  uint64_t first = 0, last = 0;  // revisions; `first` is the number of a write of the tables
  int64_t time_ns = 0;
  Chain chain{};  // after the batch
};
static_assert(sizeof(RecordHead) == 64);

Payload record_of(const RecordHead& head, std::span<const Payload> body, ByteView note) {
  size_t size = sizeof head + note.size();
  for (const Payload& part : body) size += part.size();
  Buffer out;
  out.reserve(size);
  auto add = [&](ByteView bytes) { out.insert(out.end(), bytes.begin(), bytes.end()); };
  add({reinterpret_cast<const uint8_t*>(&head), sizeof head});
  for (const Payload& part : body) add(part.view());
  add(note);
  return Payload(std::move(out));
}

}  // namespace

Result<std::vector<Durable>> LogJournal::recover(Revision applied, const Chain& chain,
                                                 const Replay&) {
  revision_ = applied_ = applied;
  chain_ = chain;
  return std::vector<Durable>();
}

void LogJournal::set_term(uint64_t term) {
  term_ = term;
  appended_chain_ = chain_;
}

void LogJournal::append(JournalEntry entry) {
  KUBUS_CHECK(term_ != 0);
  for (ByteView record : entry.records) appended_chain_ = chain_next(appended_chain_, record);
  RecordHead head{RecordKind::kBatch,  static_cast<uint32_t>(entry.note.size()),
                  entry.first.value(), entry.last.value(),
                  entry.time_ns,       appended_chain_};
  append_(term_, record_of(head, entry.parts, entry.note.view()));
}

void LogJournal::append_table_write(uint64_t number, Buffer write) {
  KUBUS_CHECK(term_ != 0);
  Payload body(std::move(write));
  append_(term_, record_of({.kind = RecordKind::kTableWrite, .first = number}, {&body, 1}, {}));
}

Status LogJournal::deliver(const Delivery& delivery) {
  delivered_ = delivery.through;
  unconfirmed_ += delivery.bytes;
  ++deliveries_;
  for (const LogRecord& record : delivery.records) {
    if (Status s = deliver(record); !s) {
      return Error(Code::kInvalid, "entry " + std::to_string(record.first_index) +
                                       " of the log: " + s.error().message);
    }
  }
  report_committed();
  return {};
}

Status LogJournal::deliver(const LogRecord& record) {
  RecordHead head;
  ByteView bytes = record.bytes.view();
  if (bytes.size() >= sizeof head) std::memcpy(&head, bytes.data(), sizeof head);
  if (bytes.size() < sizeof head + head.note_size) return Error(Code::kInvalid, "it is malformed");
  ByteView body = bytes.subspan(sizeof head, bytes.size() - sizeof head - head.note_size);
  if (head.kind == RecordKind::kTableWrite) {
    report_committed();
    unreleased_.push_back({record.first_index, Revision(), last_write_ = head.first});
    return handler_.table_write(body);
  }
  if (head.kind != RecordKind::kBatch)
    return Error(Code::kInvalid, "it is of a newer format; upgrade this member");
  JournalEntry entry{.first = Revision(head.first),
                     .last = Revision(head.last),
                     .time_ns = head.time_ns,
                     .note = record.bytes.part(bytes.last(head.note_size))};
  if (entry.last == revision_ && entry.first <= entry.last && head.chain != chain_)
    return Error(Code::kInvalid, "the tables have another history; replace this member");
  if (entry.last > revision_) {
    revision_ = entry.last;
    chain_ = head.chain;
    unreleased_.push_back({record.first_index, entry.last});
  } else {
    entry.first = entry.last.next();
  }
  if (record.term == term_) {
    durable_.push_back({entry.last, head.chain});
    return {};
  }
  entry.parts.push_back(record.bytes.part(body));
  return handler_.received(entry, head.chain);
}

void LogJournal::report_committed() {
  if (!durable_.empty()) handler_.committed(std::exchange(durable_, {}));
}

Progress LogJournal::take_progress() {
  constexpr uint64_t kWritesBehind = 2;
  while (!unreleased_.empty() && unreleased_.front().revision <= applied_ &&
         unreleased_.front().write <= written_)
    unreleased_.pop_front();
  return {.bytes = last_write_ >= written_ + kWritesBehind ? 0 : std::exchange(unconfirmed_, 0),
          .released = unreleased_.empty() ? delivered_ : unreleased_.front().first_index - 1,
          .scrub = scrub_,
          .revision = revision_.value(),
          .table_writes = written_};
}

}  // namespace kubus::store
