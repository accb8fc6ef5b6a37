// The journal of a replicated store: batches and writes of the tables as records of the log
// (../FORMAT.md). On the store's loop; the Member connects it with the Replica.
#pragma once

#include <deque>
#include <functional>

#include "services/store/journal/journal.h"
#include "services/store/replication/replica.h"

namespace kubus::store {

class LogJournal : public SharedJournal {
 public:
  using Append = std::function<void(uint64_t term, Payload record)>;
  explicit LogJournal(Append append) : append_(std::move(append)) {}

  // Returns no batches: they are delivered once it is known that they are committed.
  Result<std::vector<Durable>> recover(Revision applied, const Chain& chain,
                                       const Replay& replay) override;
  void start(JournalHandler handler) override { handler_ = std::move(handler); }
  void append(JournalEntry entry) override;
  void append_table_write(uint64_t number, Buffer write) override;
  void release(Revision applied) override { applied_ = applied; }
  void release_table_write(uint64_t number) override { written_ = number; }
  // Erases all that was delivered so far, once the tables have it.
  void scrub(Revision, Revision) override { scrub_ = delivered_; }
  uint64_t syncs() const override { return deliveries_; }

  // The term in which this store leads; 0: none.
  void set_term(uint64_t term);
  // kInvalid: a record is malformed or doesn't fit the state.
  Status deliver(const Delivery& delivery);
  // Confirms no bytes while the tables are several writes behind, which bounds the memory.
  Progress take_progress();
  size_t unconfirmed_bytes() const { return unconfirmed_; }

 private:
  // A record that the tables may not have yet.
  struct Unreleased {
    uint64_t first_index = 0;
    Revision revision;   // of a batch
    uint64_t write = 0;  // the number of a write of the tables
  };
  Status deliver(const LogRecord& record);
  void report_committed();

  Append append_;
  JournalHandler handler_;
  uint64_t term_ = 0;
  Revision revision_;             // of the last delivered batch
  Chain chain_{};                 // there
  Chain appended_chain_{};        // after the last appended one
  std::vector<Durable> durable_;  // own batches of this delivery
  std::deque<Unreleased> unreleased_;
  Revision applied_;
  uint64_t written_ = 0, last_write_ = 0;
  uint64_t delivered_ = 0, scrub_ = 0, deliveries_ = 0;
  size_t unconfirmed_ = 0;
};

}  // namespace kubus::store
