// The journal: makes batches durable, in order. Append is asynchronous; while one sync runs, the
// batches that arrive wait and share the next. Adapters: segment.h (files), memory.h (the
// simulator), ../member/log_journal.h (replicated). Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/ids.h"
#include "schemas/lib/base/result.h"
#include "services/history/records/chain.h"

namespace kubus::store {

using archive::Chain;
using archive::chain_next;

// One batch. `first` and `last` are its revisions; batches are dense: first = last of the one
// before + 1.
struct JournalEntry {
  Revision first, last;
  int64_t time_ns = 0;
  std::vector<Payload> parts;     // the bytes, in order
  std::vector<ByteView> records;  // what the chain covers; inside `parts`
  // Shared journals only: passed to the other members with the batch. An entry with a note may
  // have no revisions (last < first).
  Payload note = {};
};

struct Durable {
  Revision last;
  Chain chain{};  // after this batch
};

struct JournalHandler {
  std::function<void(std::span<const Durable>)> committed;  // in order of append
  // Appended batches that are not committed yet never will be, and nothing more can be appended.
  std::function<void(Error)> lost;

  // Shared journals only, in the order of the log. An error ends the member.
  // A committed entry that this store didn't append since it last began to lead. Revisions that it
  // has already are left out.
  std::function<Status(const JournalEntry&, const Chain& after)> received;
  // A committed write of the tables, whoever appended it. The tables may have it already.
  std::function<Status(ByteView write)> table_write;
};

class SharedJournal;

class Journal {
 public:
  // A recovered batch; returns the records that the chain covers, or an error that ends the
  // recovery.
  using Replay = std::function<Result<std::vector<ByteView>>(const JournalEntry&)>;

  virtual ~Journal() = default;

  // Call first, once. Passes every durable batch behind `applied` to `replay`, in order, and
  // returns the chain after each; `chain` is the one at `applied`. Cuts off a torn tail. kInvalid:
  // a damaged or missing batch before sound ones, a broken chain, a newer format; names file and
  // offset. Blocks.
  virtual Result<std::vector<Durable>> recover(Revision applied, const Chain& chain,
                                               const Replay& replay) = 0;
  // Whether recover() missed the newest part of the journal, which may have had further batches.
  virtual bool lacks_end() const { return false; }
  // Call once, after recover().
  virtual void start(JournalHandler handler) = 0;
  virtual void append(JournalEntry entry) = 0;
  // Batches up to here are in the tables: their space may be reused.
  virtual void release(Revision applied) = 0;
  // Erases batches up to `to` from the files, in the background: those up to `applied` now, the
  // others when they are released.
  virtual void scrub(Revision to, Revision applied) = 0;
  virtual uint64_t syncs() const = 0;
  // nullptr: this store is the only one.
  virtual SharedJournal* shared() { return nullptr; }
};

// The journal of a replicated store. Only the leader appends; committed means durable on a
// majority. What a former leader appended may still be committed: it arrives as `received`.
class SharedJournal : public Journal {
 public:
  SharedJournal* shared() override { return this; }
  virtual void append_table_write(uint64_t number, Buffer write) = 0;
  // The tables have the writes up to this one.
  virtual void release_table_write(uint64_t number) = 0;
};

}  // namespace kubus::store
