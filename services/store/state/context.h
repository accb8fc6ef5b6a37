// What the parts of a State share. Private to this folder.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "bus/ports/ports.h"
#include "services/store/state/jumps.h"
#include "services/store/state/state.h"
#include "services/store/state/tables.h"

namespace kubus::store {

// A point between batches.
struct Position {
  uint64_t number = 0;  // of the last batch
  Revision revision;
  int64_t time_ns = 0;
};

struct StateContext {
  StateContext(bus::Ports p, std::unique_ptr<Engine> e, std::unique_ptr<Journal> j, StateOptions o)
      : ports(p), options(std::move(o)), engine(std::move(e)), journal(std::move(j)) {}

  // Durable changes, or the pinned revision.
  View committed_view() const {
    if (pinned) return View(this, committed.number, *pinned, true);
    return View(this, committed.number, committed.revision);
  }
  // The open batch too.
  View latest_view() const { return View(this, latest.number, latest.revision); }
  // Returns whether the next change jumps.
  bool must_jump() const;
  // Erases from the files what was replaced in the tables, and in the journal up to `to`.
  void scrub_files(Revision to);

  bus::Ports ports;
  StateOptions options;
  std::shared_ptr<Engine> engine;  // jobs keep it
  std::unique_ptr<Journal> journal;
  std::string cluster_id;
  std::shared_ptr<const secrets::KeyRing> keys;  // empty: bodies are kept in plain
  Tables tables;
  Jumps jumps;           // up to `committed`
  std::string jump_due;  // the value of kMetaJumpDue

  Position latest;     // of the open batch, or of the last one appended to the journal
  Position committed;  // durable
  Chain chain{};       // the chain hash there
  std::optional<Revision> pinned;

  bool leads = true;  // always, unless the journal is shared
  EngineUsage usage;
  std::string journal_failure;  // "": it works
  StateStats stats;
};

}  // namespace kubus::store
