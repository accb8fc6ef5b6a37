// Reads: the state of the cluster at one revision, its history down to the compaction horizon, and
// the lanes. A View is cheap to copy. Use it on the loop thread and within one callback, since the
// State behind it moves. Keep returned Payloads only briefly: they pin a snapshot of the engine.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/ids.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"
#include "schemas/lib/schema/registry.h"
#include "services/store/journal/journal.h"

namespace kubus::store {

struct StateContext;

// Values as wire::EventType's.
enum class ChangeType : uint8_t { kAdded = 0, kModified = 1, kDeleted = 2 };

// A bus::LaneId with its kind resolved. Nothing set: the cluster. `kind`: a resource; with `ns`: in
// a namespace; with `name` too: one object. `node` alone: a node.
struct Lane {
  const schema::KindInfo* kind = nullptr;
  std::string ns, name, node;
};

// An object at a revision.
struct Stored {
  Revision revision;  // its resourceVersion
  Revision created;   // when it was created (a name can be used again)
  Payload bytes;      // the complete object as a FlatBuffer of its kind
  explicit operator bool() const { return static_cast<bool>(revision); }
  // It existed, but its value was pruned (pruning.h). Readers get kExpired instead.
  bool is_pruned() const { return revision && bytes.empty(); }
  Object object(const schema::KindInfo& kind) const { return Object::trusted(kind, bytes); }
};

struct ListQuery {
  const schema::KindInfo* kind = nullptr;
  std::optional<std::string> ns;  // nullopt: all namespaces (and cluster-scoped kinds)
  Revision revision;              // 0: now. Ignored with a token, which has its own.
  size_t limit = 500;             // items; 0: as many as max_bytes allows
  size_t max_bytes = 512 * 1024;  // the page ends after the item that exceeds it
  // Objects inspected: with a filter a page may be short, even empty, and still have a token.
  size_t max_work = 20'000;
  std::string token;  // of the last page
  // For deletes: each page reads the present state, without objects created since the first page.
  bool live_pages = false;
  // Objects for which it returns false are left out. Optional.
  std::function<bool(const Stored&)> filter;
  // Receives the objects in place of ListPage::items; max_bytes doesn't apply. Returns false for an
  // object that doesn't fit: the page ends before it. The first one always fits. Optional.
  std::function<bool(const Stored&)> sink;
};

struct ListPage {
  std::vector<Stored> items;  // by namespace, then name
  size_t count = 0;           // of objects on this page
  Revision revision;          // the same for all pages
  std::string token;          // "" : this is the last page
  // Items behind this page; known for lists that began in the present without a filter.
  std::optional<uint64_t> remaining;
};

struct EventsPage {
  std::vector<Payload> events;  // wire::Event buffers, oldest first (a node's lane: notices too)
  Revision head;                // the lane's head now
  Revision complete_to;         // no event up to here is missing; equals `head` on the last page
};

struct HistoryPage {
  std::vector<Payload> events;  // newest first
  Revision next;                // pass as `before` for the next page; 0: there is none
};

// Records as the store keeps them, in the format of services/history/records/file.
struct ArchivePage {
  Buffer entries;
  Revision last;          // of the last entry, or the requested position if there is none
  bool complete = false;  // this is the last page
};

class View {
 public:
  // `past`: the view is pinned to an earlier revision. Then count(), dependents(), on_node(),
  // nodes_referring() and refers() must not be called: there is no index of the past.
  View(const StateContext* context, uint64_t limit, Revision revision, bool past = false)
      : context_(context), limit_(limit), revision_(revision), past_(past) {}

  Revision revision() const { return revision_; }
  bool past() const { return past_; }
  const schema::Registry& kinds() const;  // of the cluster
  // The oldest revision that can be read.
  Revision compacted() const;
  // The base of the last jump (bus/jumps.h); 0: there is none, or it was compacted.
  Revision last_jump() const;
  // The number of changes after `after` up to `to`.
  uint64_t changes_between(Revision after, Revision to) const;
  // kBadRequest: `at` is above revision(); kExpired: it was compacted, or undone by a restore.
  Status readable_at(Revision at) const;
  // The revision of the last change at or before that number.
  Revision last_change_at(Revision at) const;
  // Time of the last visible change, unix ns; 0: there is none.
  int64_t time_ns() const;

  // The present object; empty if there is none.
  Stored find(const schema::KindInfo& kind, std::string_view ns, std::string_view name) const;
  Stored find(const ObjectKey& key) const { return find(*key.kind, key.ns, key.name); }
  // Only its revision, which is cheaper; 0: there is none.
  Revision revision_of(const schema::KindInfo& kind, std::string_view ns,
                       std::string_view name) const;
  // The object at revision `at`; empty if there was none. kExpired: compacted or pruned;
  // kBadRequest: `at` is above revision().
  Result<Stored> find_at(const schema::KindInfo& kind, std::string_view ns, std::string_view name,
                         Revision at) const;

  // Reads one page. kBadRequest: the token is malformed or belongs to another list. kExpired: the
  // list's revision was compacted, or values in it were pruned; then page->token continues behind
  // the same key with the present state.
  Status list(const ListQuery& query, ListPage* page) const;
  // Live objects of a kind, in a namespace or (nullopt) everywhere.
  uint64_t count(const schema::KindInfo& kind, const std::optional<std::string>& ns) const;

  // Returns events of the lane behind `after`, about max_bytes of them. kExpired if `after` was
  // compacted, or is above revision(): then the follower saw changes that a restore has undone.
  // Only UINT64_MAX is allowed there: it returns the lane's head and no events.
  Result<EventsPage> events_after(const Lane& lane, Revision after,
                                  size_t max_bytes = 512 * 1024) const;
  // kExpired if a follower of the lane at `after` must list again, because a jump lies between.
  // events_after() itself reads across jumps.
  Status check_followable(const Lane& lane, Revision after) const;
  // Whether several hundred events of the lane or more are behind `after`.
  bool lies_far_behind(const Lane& lane, Revision after) const;
  // The last revision of a lane; 0: it never had an event.
  Revision head(const Lane& lane) const;
  // The event of a revision; empty if there is none or it was compacted.
  Payload event(Revision revision) const;

  // Returns the records behind `after` and up to `to`: below compacted() only the last versions of
  // objects that existed there. Ends with the entry that exceeds max_bytes.
  ArchivePage archive(Revision after, Revision to, bool with_secrets, size_t max_bytes) const;
  // The chain hash at compacted(), and behind the last committed change.
  Chain chain_at_horizon() const;
  Chain chain_at_end() const;

  // Returns the versions of a name below `before` (0: all), newest first, across deletions.
  HistoryPage history(const schema::KindInfo& kind, std::string_view ns, std::string_view name,
                      Revision before, size_t limit, size_t max_bytes = 512 * 1024) const;
  // The last revision that was written at or before that time (unix ns). If the clock showed that
  // time more than once, the latest counts. kExpired: compacted.
  Result<Revision> revision_at(int64_t time_ns) const;

  // An object; `kind` is its number.
  struct Name {
    uint16_t kind = 0;
    std::string ns, name;
    friend auto operator<=>(const Name&, const Name&) = default;
  };
  // Up to `limit` objects that have the owner, unsorted.
  std::vector<Name> dependents(std::string_view owner_uid, size_t limit) const;
  // Objects on that node's lane: its bound Pods, the volumes on its disk and its Node.
  std::vector<Name> on_node(std::string_view node, size_t limit) const;
  // The nodes whose Pods refer to the object; and whether that node's Pods do.
  std::vector<std::string> nodes_referring(const schema::KindInfo& kind, std::string_view ns,
                                           std::string_view name) const;
  bool refers(std::string_view node, const schema::KindInfo& kind, std::string_view ns,
              std::string_view name) const;

  // Up to `limit` revisions that name `cause` as their cause, in order.
  std::vector<Revision> effects(Revision cause, size_t limit) const;

  // The value of Transaction::put_note(); empty if there is none.
  Payload note(std::string_view name) const;

 private:
  friend class State;
  Revision past_head(const Lane& lane) const;

  const StateContext* context_;
  uint64_t limit_;  // number of the last visible batch
  Revision revision_;
  bool past_;
};

}  // namespace kubus::store
