// Derives everything else from the records of a history: living and deleted objects, versions,
// lanes, marks, causes. The loader builds tables from it (loader.h), `kubus store check` compares
// them with it. Verifies that each record follows from those before: links, marks and times. One
// thread.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "schemas/bus/event_generated.h"
#include "services/store/state/encoding.h"

namespace kubus::store {

// Returns the record's event. kInvalid names the revision of one that is malformed or whose kind
// the registry never had.
Result<const wire::Event*> sound_event(uint64_t revision, const Record& record, ByteView event,
                                       const schema::Registry& kinds);

// What a derivation needs of an event. Texts and causes point into the event.
struct EventFacts {
  int64_t time_ns = 0;
  uint64_t previous_object = 0, previous_resource = 0, previous_namespace = 0, previous_node = 0;
  std::string_view ns, name;
  std::optional<std::string_view> node;
  std::span<const uint64_t> causes;
  bool pruned = false;
};
// `event` must come from sound_event().
EventFacts facts_of(const wire::Event& event);

class Derivation {
 public:
  struct LaneState {
    LaneEntry entry;
    bool exact = false;   // its head is known: it is above the horizon, or there is none
    bool phased = false;  // `entry.events` is correct modulo kMarkEvery
  };
  using Lanes = std::map<std::string, LaneState>;

  struct Name {
    std::string key;
    ObjectEntry entry;
    uint16_t kind = 0;
    uint8_t type = 0, format = 0;  // of the last record
    bool live = false;
    bool counted = false;  // its last version is among versions()
    bool began = false;    // its creation is above the horizon
    bool pruned = false;   // the value of its last version was pruned
    int64_t created_ns = 0;
    std::string node;
    Lanes::value_type *resource = nullptr, *ns = nullptr, *on_node = nullptr;
  };
  using Names = std::unordered_map<uint64_t, Name>;  // by oid

  struct Version {
    uint64_t oid, revision;
    uint8_t type;
  };
  struct Effect {
    uint64_t cause, revision;
  };

  // Records above `horizon` are complete; up to it there are only the last versions of objects that
  // existed there, and their bases.
  explicit Derivation(const Applied& horizon) : horizon_(horizon.revision) {}
  Derivation(const Derivation&) = delete;

  // Adds a record, in order of revision. kInvalid names a revision that doesn't follow.
  Status add(uint64_t revision, const Record& record, const EventFacts& event);
  // Call after the last record.
  void finish();
  // Prefetches what add() of a version of that object will need.
  void expect(uint64_t oid) const;

  uint64_t horizon() const { return horizon_; }
  uint64_t last() const { return last_; }
  int64_t last_time_ns() const { return last_time_; }
  int64_t horizon_time_ns() const { return horizon_time_; }
  // The value of kClockResetsNote.
  const std::string& clock_resets() const { return clock_resets_; }
  const Names& names() const { return names_; }
  const Lanes& lanes() const { return lanes_; }
  // The last pruned revision of each kind.
  const std::map<uint16_t, uint64_t>& pruned() const { return pruned_; }
  // The versions that can be read, unsorted; causes and marks above the horizon.
  std::vector<Version>& versions() { return versions_; }
  std::vector<Effect>& effects() { return effects_; }
  std::vector<std::string>& marks() { return marks_; }

 private:
  Status take_below(uint64_t revision, const Record& record, const EventFacts& event);
  Status move_name(uint64_t revision, const EventFacts& event, const Record& record, Name* name);
  Status ride_all(uint64_t revision, const EventFacts& event, const Record& record, Name* name);
  Status ride(Lanes::value_type* lane, uint64_t revision, uint64_t previous, int live, bool mark);
  Lanes::value_type* lane(std::string key);
  Lanes::value_type* node_of(Name* name, const EventFacts& event);
  void count(Name* name);

  uint64_t horizon_, last_ = 0;
  int64_t last_time_ = 0, horizon_time_ = 0;
  std::string clock_resets_;
  Names names_;
  Lanes lanes_;
  std::map<uint16_t, uint64_t> pruned_;
  std::vector<Version> versions_;
  std::vector<Effect> effects_;
  std::vector<std::string> marks_;
};

}  // namespace kubus::store
