// One run of the change in one fork, and the notes about its consequences.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "services/history/diagnosis/finding.h"
#include "services/history/plan/answer.h"
#include "services/history/plan/question.h"
#include "services/rehearsal/report/record.h"
#include "services/rehearsal/report/sight.h"

namespace kubus::rehearsal {

using Level = plan::Consequence::Level;

// Stands in a note's text for "would" or "may". No printable text contains it.
inline constexpr std::string_view kWould = "\x01";

// A consequence in one trial. It refers to nothing in the fork.
struct Note {
  plan::Consequence consequence;
  bool visible = true;
  bool depends_on_placement = false;
};

class Trial {
 public:
  // The arguments must outlive it. `home`: the namespace that texts leave out.
  Trial(Fork& opened, const Asker& asker, Sight& reading, std::string home);
  ~Trial();
  Trial(const Trial&) = delete;

  // The source with the asker's permissions.
  inquiry::Source& user() { return user_ ? *user_ : fork.admin(); }
  // What the asker may read.
  Sight& sight();

  // These read with all permissions. A failure reads as nothing, and sets `status`.
  // `ns` "": all namespaces.
  std::vector<Object> list(const schema::KindInfo& kind, const std::string& ns,
                           const std::string& labels = "");
  // Returns the object, or its last state if it was deleted since the change; else an empty one.
  Object last_known(const ObjectKey& key);
  // Returns the outermost built-in workload that a Pod is a part of; else the Pod.
  ObjectKey workload_of(const Object& pod);

  // Returns "deployment/web", with its namespace unless that is the home.
  std::string name(const ObjectKey& key) const;
  // Adds a note, which is visible if the asker may read `about`. It is valid until the next one.
  Note& note(std::string_view type, Level level, const ObjectKey& about, std::string text);
  void refuse(const ObjectKey& key, std::string message);

  Fork& fork;
  Record record;
  std::set<ObjectKey> written;  // by the asker's own operations
  std::string lost_node;        // of a loss
  bool empties_node = false;    // a drain or a loss
  Status status;

  std::vector<Note> notes;
  std::vector<plan::Refusal> refusals;
  std::vector<plan::Change> changes;
  std::vector<plan::NotRehearsed> not_rehearsed;

 private:
  Sight& sight_;
  std::unique_ptr<inquiry::Source> user_;
  std::string home_;
  std::map<ObjectKey, Object> read_;
};

plan::ObjectName object_name(const ObjectKey& key);
// Returns "1 Pod" or "3 Pods".
std::string count_of_pods(uint64_t count);
// Returns "a", "a and b", or "a, b, c and 4 more".
std::string enumeration(const std::vector<std::string>& names);
// Returns "for a moment" or "for about 5 minutes".
std::string for_how_long(int64_t nanoseconds);

// These make the change and run the fork to rest, or add refusals.
Status write_operations(Trial& trial, const plan::Question& question);
Status drain_node(Trial& trial, const plan::Question& question);
Status lose_node(Trial& trial, const std::string& node);

// These add the notes about one family of consequences.
void note_problems(Trial& trial);
void note_backends(Trial& trial);  // after note_problems()
void note_routes(Trial& trial);    // after note_backends()
void note_ingress_classes(Trial& trial);
void note_connections(Trial& trial);
void note_pods(Trial& trial);
void note_deletions(Trial& trial);
void note_inputs(Trial& trial);
void note_shared_claims(Trial& trial);
void note_hazards(Trial& trial);
// After note_hazards(). `unchanged` returns a fork without the change.
Status note_next_pods(Trial& trial, const std::function<Result<Fork*>()>& unchanged);
// Fills Trial::not_rehearsed.
void note_unknowns(Trial& trial);

// Returns what the kubelet, scheduler or store has reported; "" if the asker may not read one of
// the objects that it can name.
std::string witness_of(Trial& trial, const diagnosis::Finding& finding);
// Returns " ingress/shop uses it.", of the routes that the asker may read; "" if there is none.
std::string routes_to(Trial& trial, const ObjectKey& service);
// Whether the node is a machine of the control plane.
bool carries_store(const Object& node);

}  // namespace kubus::rehearsal
