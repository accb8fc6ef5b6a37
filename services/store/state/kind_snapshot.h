// The objects of one kind, or those of one namespace, at one revision, for a reader on another
// thread. It is created on the loop thread, at a cost that grows only with what the overlay has of
// the kind. Afterwards any thread can read it, one at a time.
//
// It keeps a snapshot of the engine, which pins the pages freed since: don't keep it for long.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "services/common/host/secrets/keyring.h"
#include "services/store/engine/engine.h"
#include "services/store/state/view.h"

namespace kubus::store {

class PageBuilder;
struct ObjectEntry;
struct OverlayPut;

class KindSnapshot {
 public:
  // As committed() has the objects; readers must not be pinned. kUnavailable: the engine has no
  // room for another snapshot.
  static Result<std::shared_ptr<const KindSnapshot>> create(const StateContext& context,
                                                            const schema::KindInfo& kind,
                                                            const std::optional<std::string>& ns);

  const schema::KindInfo& kind() const { return *kind_; }
  const std::optional<std::string>& ns() const { return ns_; }
  Revision revision() const { return revision_; }
  // Memory of batches that it keeps, also after the tables have them.
  size_t held_bytes() const { return held_bytes_; }

  // Reads one page, as View::list does. The query must be about this kind and namespace, without a
  // revision or with this one, also in its token. kExpired: an object can't be read.
  Status list(const ListQuery& query, ListPage* page) const;

 private:
  // What the overlay has under a key. All of it lies in the memory of one batch.
  struct Change {
    Payload key;
    ByteView entry;           // empty: the object was deleted
    ByteView record, secret;  // of the entry's revision
    std::string_view name() const { return as_text(key.view()); }
  };
  KindSnapshot() = default;
  static Change change_of(const OverlayPut& put);
  std::optional<std::string> fill(const std::string& prefix, const std::string& after,
                                  PageBuilder* page) const;
  Stored stored_in_tables(const ObjectEntry& entry) const;
  Stored stored_in(const Change& change) const;
  Payload body_in(Revision revision, const Payload& record, const Payload& secret) const;

  const schema::KindInfo* kind_ = nullptr;
  std::optional<std::string> ns_;
  Revision revision_;
  uint64_t count_ = 0;
  std::string cluster_;
  std::shared_ptr<const secrets::KeyRing> keys_;
  bool closed_secrets_ = false;
  std::shared_ptr<const Snapshot> tables_;
  std::vector<Change> changes_;  // by key
  size_t held_bytes_ = 0;
};

}  // namespace kubus::store
