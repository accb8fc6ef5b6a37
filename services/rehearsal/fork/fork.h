// A copy of a cluster in memory and in virtual time: the store, the scheduler and the controllers
// that ship, with stand-ins for the kubelets. It can't reach the real bus, the network or the disk.
//
//   auto fork = Fork::open(snapshot, {.seed = 1});
//   fork->on_event([](const kit::EventView& event, const Object& previous) { … });
//   fork->admin().call(request);   // or fork->lose("n1")
//   fork->run_to_rest();
//
// The same snapshot, seed and calls give the same events. One thread only.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "bus/kit/feed.h"
#include "services/history/inquiry/source.h"
#include "services/rehearsal/fork/limits.h"
#include "services/rehearsal/fork/snapshot.h"

namespace kubus::wire {
struct IdentityT;
}

namespace kubus::rehearsal {

struct ForkOptions {
  uint64_t seed = 1;
  Limits limits = {};
  // Another pace, which decides races otherwise: Pods start and end at once and in a random order,
  // Jobs take longer, and the delays of messages vary.
  bool brisk = false;
};

// The outside programs that would have reviewed a write in the real cluster. The fork admits such a
// write unchanged.
struct Skipped {
  std::set<std::string> webhooks, subscribers;
};

class Fork {
 public:
  // `event` is committed. `previous` is the object before it, and empty for an addition. The values
  // of Secrets are in neither. The callback must not call the fork.
  using OnEvent = std::function<void(const kit::EventView& event, const Object& previous)>;

  // Starts the components and lets them finish the work that was under way in the snapshot, such as
  // a rollout. That work is part of no change: it precedes on_event(), and start() is its result.
  // Work that takes over 15 minutes goes on afterwards, and run_to_rest() doesn't wait for it.
  // A snapshot of a cluster at rest stays as it is. Errors: those of run_to_rest().
  static Result<std::unique_ptr<Fork>> open(std::shared_ptr<const Snapshot> snapshot,
                                            ForkOptions options = {});
  ~Fork();
  Fork(const Fork&) = delete;

  // The revision when open() returned. Every later revision can be read, with its causes, and so
  // can this one; earlier ones can't. Unchanged objects have the uid and resourceVersion of the
  // snapshot.
  Revision start() const;

  // The calls of a source run the virtual time until the answer arrives. Sources must not outlive
  // the fork. Secrets have their keys, with concealed values.
  inquiry::Source& admin();                                               // with all permissions
  std::unique_ptr<inquiry::Source> as_user(const wire::IdentityT& user);  // as through a gateway
  std::unique_ptr<inquiry::Source> as_actor(const Actor& actor);          // as on the bus

  // Sets the callback for all later changes, in order of revision.
  void on_event(OnEvent callback);

  // The machine of the node dies: it stops reporting. kNotFound: no such node.
  Status lose(const std::string& node);

  // Runs until no more changes are to be expected, including the late ones: evictions from lost
  // nodes, progress deadlines, and Problems that open after a delay. What depends on time alone
  // doesn't happen: CronJobs don't fire, certificates don't age, and autoscalers don't act.
  // kTimeout: Limits::expired or Limits::virtual_time; kTooLarge: Limits::written_bytes.
  Status run_to_rest();
  // Runs for that virtual time, such as between the attempts of a drain. Errors as above.
  Status run_for(bus::Duration time);
  // Returns an object that keeps the cluster from resting; an empty one if there is none.
  Object restless() const;

  // Returns whether, since open(), the scheduler has chosen at random among equally good nodes.
  // Another seed may then give another outcome.
  bool chose_at_random() const;
  // Since open().
  const Skipped& skipped() const;
  // Takes the reviews so far out of skipped(), because the real cluster has made them.
  void forget_reviews();

 private:
  struct Parts;
  explicit Fork(std::unique_ptr<Parts> parts);
  std::unique_ptr<Parts> parts_;
};

}  // namespace kubus::rehearsal
