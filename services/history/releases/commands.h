// Sorts the changes by people and programs into the commands that made them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/base/json_fields.h"
#include "services/history/inquiry/events.h"
#include "services/history/releases/origin.h"

namespace kubus::releases {

struct Application {
  std::string type;  // "compose", "helm", "label" or "workload"
  std::string ns, name;
  friend auto operator<=>(const Application&, const Application&) = default;
};
// Returns the application that an object's labels or annotations name; without a name if none does.
Application application_in(JsonFields metadata);

// The Secret in which Helm records a version of its release.
struct HelmRecord {
  std::string ns;
  uint64_t version = 0;
  std::string status;  // after the command's last write

  bool is_pending() const { return status.starts_with("pending-") || status == "uninstalling"; }
};

struct Command {
  Tool tool = Tool::kApi;
  inquiry::Events changes = {};       // oldest first; never empty
  inquiry::Events preparations = {};  // of `compose up`: pushed images, snapshots of settings
  std::optional<ObjectKey> guard = {};
  bool has_standing_guard = false;
  inquiry::Events guard_writes = {};  // restarts, reverts, deletions, and the confirmation
  std::string application = {};       // only of Helm and GitOps tools
  std::optional<HelmRecord> helm = {};

  uint64_t revision() const { return changes.front().revision().value(); }
  // Returns the revisions of all three lists, in order.
  std::vector<uint64_t> revisions() const;
  bool includes(uint64_t revision) const;
};

// A part of the history.
struct Window {
  inquiry::Events changes;        // oldest first
  std::vector<Command> commands;  // in the order of their first changes
  // Commands that start up to this revision may lack their first changes. 0: all are complete.
  uint64_t cut = 0;
  uint64_t end = 0;  // the last revision that was read; 0: the present
};

// Reads up to `reach` changes on each side of a revision, in a namespace or, with "", in all. They
// come from the store's outline, so other writes cost nothing. Without `waits`, returns
// kUnavailable if the outline is far behind.
Result<Window> read_window(inquiry::Source& source, const std::string& ns, uint64_t revision,
                           size_t reach, bool waits);

ObjectKey object_of(const kit::EventView& change);
bool is_helm_record(const kit::EventView& change);

}  // namespace kubus::releases
