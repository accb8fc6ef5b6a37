// The owner references of all objects, updated from changes of metadata. Objects without owners and
// dependents cost only their uid. Pure.
#pragma once

#include <boost/container/small_vector.hpp>
#include <boost/unordered/unordered_flat_set.hpp>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::controllers::gc {

inline constexpr std::string_view kForeground = "foregroundDeletion";
inline constexpr std::string_view kOrphan = "orphan";

// A uid in two words. A text that isn't a UUID, which only owner references can contain, is hashed.
struct Uid {
  uint64_t high = 0, low = 0;
  static Uid of(std::string_view text);
  friend bool operator==(const Uid&, const Uid&) = default;
};
struct UidHash {
  size_t operator()(const Uid& u) const { return u.high ^ (u.low * 0x9E3779B97F4A7C15u); }
};

// The uids of the owners, in order.
using OwnerUids = boost::container::small_vector<std::string_view, 2>;
OwnerUids owners_of(const Object& object);

bool has_finalizer(const Object& object, std::string_view name);

class Graph {
 public:
  // As in kit::Informer::Change; either may be empty.
  void on_change(const Object& before, const Object& now);

  std::vector<ObjectKey> dependents(std::string_view uid) const;
  bool has_dependents(std::string_view uid) const { return by_owner_.count(Uid::of(uid)) > 0; }
  // Whether an object with that uid exists.
  bool knows(std::string_view uid) const { return present_.count(Uid::of(uid)) > 0; }
  // The key of the terminating object with that uid; null: there is none.
  const ObjectKey* terminating(std::string_view uid) const;

 private:
  boost::unordered_flat_set<Uid, UidHash> present_;
  std::unordered_map<Uid, ObjectKey, UidHash> terminating_;
  std::unordered_map<Uid, std::set<ObjectKey>, UidHash> by_owner_;  // by the owner's uid
};

// The state of an owner.
enum class Owner : uint8_t {
  kPresent,  // it exists
  kWaiting,  // it terminates and waits for this dependent
  kAbsent,   // confirmed by the store
  kUnknown,  // the cache lacks it; to be looked up
};

struct OwnerLink {
  std::string uid;
  Owner state = Owner::kPresent;
};

// What to do with an object.
struct Verdict {
  enum class Action : uint8_t { kKeep, kLookUp, kUnlink, kDelete } action = Action::kKeep;
  std::vector<std::string> uids;  // kLookUp: of the owners; kUnlink: whose references to remove
  bool foreground = false;        // kDelete: delete its own dependents first
};
Verdict decide(const std::vector<OwnerLink>& owners, bool has_dependents);

}  // namespace kubus::controllers::gc
