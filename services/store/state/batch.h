// Changes, as the executor hands them to the state, and the Transaction that makes one durable
// batch of them. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/ids.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"
#include "services/store/state/view.h"

namespace kubus::store {

class BatchBuilder;

// The old labels and selectable fields where they changed (wire::Before).
struct BeforeChange {
  struct Field {
    std::string key, value;
  };
  bool labels_changed = false;
  std::vector<Field> labels, fields;
};

// Who requested a change and why. The same for all changes of a request.
struct Origin {
  std::string actor;
  std::string user;                       // on whose behalf a gateway acted; "" : none
  std::string request_id;                 // "" : not remembered
  std::vector<uint64_t> cause_revisions;  // at most four
  uint8_t trigger = 0;                    // wire::Trigger
  std::string source = {};                // the client's address and program; "" : a component
};

// Longer names are a broken invariant: the executor rejects them. In owners and references they are
// ignored, since no object can have them.
inline constexpr size_t kMaxNs = 200, kMaxName = 253;

// The fields that a reviewer changed during admission (wire::Mutation).
struct Mutation {
  std::string by;
  std::vector<std::string> paths;
};

// One change of one object. What it refers to must live until add() has returned.
struct Change {
  ChangeType type = ChangeType::kModified;
  const schema::KindInfo* kind = nullptr;
  std::string_view ns;  // "" for cluster-scoped kinds
  std::string_view name;
  std::string_view uid;
  // The object after the change (kDeleted: its last state), a FlatBuffer whose resourceVersion is
  // next_revision().
  ByteView object;
  // Confidential kinds: the object's metadata alone, which is all that the event carries.
  ByteView metadata;
  std::span<const std::string> changed;  // paths: "spec.replicas"; more than 64 are cut, "…" behind
  const BeforeChange* before = nullptr;  // nullptr: nothing selectable changed
  std::string_view subresource;          // "status", "binding", …
  std::string_view manager;              // field manager
  std::string_view node;  // on whose lane the change appears: a bound Pod's node, a Node itself
  std::span<const std::string> owners;    // uids of the owner references, after the change
  std::span<const ObjectKey> references;  // objects that a bound Pod needs; only with `node`
  bool keeps_index = false;  // node, owners and references are as before; the latter two aren't set
  bool referable = false;    // Pods can refer to the kind: their nodes get notices
  bool selects_authorities = false;  // members of 0.3.0 take that selection for damage
  bool aged = false;  // State::oldest() finds objects of the kind; must never change for an object
  std::span<const Mutation> mutations;
};

// An open batch. There is at most one, begun and committed within one callback of the loop;
// destroying it without commit() undoes it. State::latest() shows its changes at once, so later
// operations build on earlier ones.
class Transaction {
 public:
  struct Savepoint {
    size_t changes = 0, puts = 0, lanes = 0, records = 0, chunks = 0, used = 0;
  };

  explicit Transaction(BatchBuilder* builder) : builder_(builder) {}
  Transaction(Transaction&& other) noexcept : builder_(std::exchange(other.builder_, nullptr)) {}
  Transaction& operator=(Transaction&&) = delete;
  ~Transaction();

  // The clock's time at the start of this batch, unix nanoseconds.
  int64_t time_ns() const;
  // What add() will return next: the resourceVersion of the object to add.
  Revision next_revision() const;
  // State::latest(), this transaction included.
  View view() const;

  // Records the change. The object must exist for kModified and kDeleted, and must not for kAdded:
  // anything else is a broken invariant.
  Revision add(const Change& change, const Origin& origin);

  // Stores a small value of the store itself ("fence/<lease>" → epoch) for View::note(). Written
  // with the batch's changes: without any change nothing is written.
  void put_note(std::string_view name, ByteView value);

  // rollback() undoes everything since the savepoint. Savepoints nest.
  Savepoint savepoint() const;
  void rollback(const Savepoint& to);

  size_t changes() const;
  size_t bytes() const;  // so far; commit at about 4 MiB

 private:
  friend class State;
  BatchBuilder* builder_;
};

// A committed change, ready to be published.
struct Published {
  struct Notice {
    std::string node;
    Payload event;  // wire::Event of type Notice
  };
  Revision revision;
  ChangeType type = ChangeType::kModified;
  const schema::KindInfo* kind = nullptr;
  std::string_view ns, name, node;  // inside `event`; node "" : on no node's lane
  Payload event;                    // wire::Event; shares the batch's memory
  std::vector<Notice> notices;
};

struct Committed {
  Revision first, last;  // 0, 0: the transaction had no change
  int64_t time_ns = 0;
  std::vector<Published> events;
};

}  // namespace kubus::store
