// Finds the objects that a command affects.
#pragma once

#include <boost/json/object.hpp>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "services/history/diagnosis/finding.h"
#include "services/history/inquiry/events.h"
#include "services/history/releases/object_state.h"

namespace kubus::kept {
class Gauges;
}

namespace kubus::verdict {

inline constexpr int64_t kBaselineSeconds = 300;

struct Watched {
  Revision revision;  // of a version of the object
  // The reasons that the command can cause, unless `any_reason` is set.
  std::set<diagnosis::Reason> reasons;
  bool any_reason = false;
  std::set<ObjectKey> named;          // the changed objects that it names
  std::set<ObjectKey> configuration;  // the changed ConfigMaps and Secrets that its containers read
  bool changed = false;               // by the command itself
  bool gets_new_pods = false;         // the command has created it or changed its template
  std::set<std::string> backends = {};  // the Services that it calls and the command affects
  bool ignores_calls = false;           // by its annotation

  // Whether the command can make its requests fail.
  bool has_requests() const { return any_reason || reasons.contains(diagnosis::Reason::kCrashing); }
};
using WatchList = std::map<ObjectKey, Watched>;

// Judges by the state right after the command as long as the history has it, so a later call has
// the same result. Leaves out what the reader may not list; `unlisted` gets such kinds of
// workloads. With `gauges`, measured callers join those that name a Service.
Result<WatchList> find_watched(inquiry::Source& source, const inquiry::Events& command,
                               std::set<std::string>* unlisted, kept::Gauges* gauges = nullptr);

// Returns the workloads, Services, routes and claims of a namespace; "": of all, without Pods.
// `at` 0: now.
Result<std::map<ObjectKey, boost::json::object>> dependent_objects(
    inquiry::Source& source, const std::string& ns, Revision at,
    std::set<std::string>* unlisted = nullptr);

// Returns the Services and routes of a namespace that are watched or lead to watched objects.
// Leaves out a Service whose workloads are scaled to zero or gone. Often only a program's code
// names its backends, so all routes count if the command may affect one.
Result<std::set<ObjectKey>> find_entrances(inquiry::Source& source, const std::string& ns,
                                           const inquiry::Events& command,
                                           const WatchList& watched);

struct CommandObjects {
  std::map<ObjectKey, boost::json::object> changed;  // as the command writes them
  std::set<ObjectKey> unchanged;
};
struct ApplicationData {
  std::set<ObjectKey> claims;
  // Those that are changed or read a changed object, and the application's commands that end.
  std::vector<ObjectKey> workloads;
};
// Returns the claims of the changed workloads, of the others in their application, and of the
// Services that their settings name. If there are none, those of the unchanged workloads count.
// Leaves out workloads whose labels name another application.
Result<ApplicationData> find_application_data(inquiry::Source& source,
                                              const CommandObjects& command);

// Returns the change with the rest of its command, such as the Jobs that Compose runs before and
// after its transaction, as far as the reader may see that.
inquiry::Events entire_command(inquiry::Source& source, const inquiry::Events& change);

ObjectKey key_of_change(const kit::EventView& event);
// Whether the kind configures admission: webhooks, policies and admission subscribers.
bool is_admission_kind(const schema::KindInfo& kind);
using releases::can_restart;
// Returns the merge patch that restarts a workload.
boost::json::object restart_patch(int64_t now_ns);

}  // namespace kubus::verdict
