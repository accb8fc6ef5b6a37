// The present state without some changes, in which a decision can be repeated.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "services/history/explanation/record/reader.h"

namespace kubus::explanation {

class Scene {
 public:
  explicit Scene(Reader& reader) : reader_(reader) {}

  // Takes a change back. Later changes of the same fields go with it. Returns false if the history
  // lacks the earlier version.
  bool revert(const Change& change);

  Reader& reader() const { return reader_; }
  Object get(const ObjectKey& key) const;
  std::vector<Object> list(const schema::KindInfo& kind, const std::string& ns) const;
  // Returns the Pods of the present that the scene's workloads would have, with their requests.
  std::vector<Object> pods_among(std::vector<Object> present) const;
  // Returns the Pod that a workload would create; empty if the workload is absent.
  boost::json::object new_pod(const ObjectKey& workload) const;

 private:
  Reader& reader_;
  std::map<ObjectKey, Object> reverted_;  // an empty Object: absent
};

// Revisions; 0: unknown.
struct Period {
  uint64_t first = 0, last = 0;  // the subject worked
  uint64_t onset = 0;            // it began to fail
};

// A decision of the cluster that can be repeated.
struct Check {
  std::string name;     // "the placement on 3 nodes"
  std::string success;  // "the Pods fit on the nodes"
  std::vector<ObjectKey> inputs;
  std::function<std::optional<bool>(const Scene&)> passes;  // nullopt: unknown
};

struct Repetition {
  bool known = false;            // the check has a result in the present state
  bool fails = false;            // the check fails in the present state
  bool complete = false;         // it fails, and each repetition had a result
  std::optional<Change> breach;  // the last change before which it passed
  bool heals = false;            // it passes without `breach` alone
  std::vector<Change> cleared;   // it fails without these too
};
// Takes the changes back, newest first, until the check passes.
Repetition repeat(Reader& reader, const Check& check, std::vector<Change> changes);
Repetition repeat(const Scene& start, const Check& check, std::vector<Change> changes);

// Returns the changes of the objects after a revision.
std::vector<Change> changes_after(Reader& reader, const std::vector<ObjectKey>& keys,
                                  uint64_t revision);
// Appends up to 32 objects of a kind that were created, changed or deleted after a revision. An
// object that was created and deleted since is found if it existed at `between`.
void add_changed(Reader& reader, const schema::KindInfo& kind, const std::string& ns,
                 uint64_t revision, uint64_t between, std::vector<ObjectKey>* out);

// Returns an empty Object if the value is empty or invalid.
Object object_from(const schema::KindInfo& kind, const boost::json::object& value);
// Returns how many Pods a workload asks for; nullopt for kinds without such a number.
std::optional<int64_t> replicas_of(const Object& workload);
// Whether the Pod is the object, or matches the selector of the workload or Service.
std::function<bool(const Object& pod)> selection_of(const Object& object);
// Returns the outermost built-in controller of a Pod, which may be deleted; else the Pod.
ObjectKey whole_of(Reader& reader, Object part);

}  // namespace kubus::explanation
