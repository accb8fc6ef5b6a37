// Finds in the history the changes that `kubus check` judges. Blocks.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "cli/command/session.h"
#include "services/history/inquiry/events.h"

namespace kubus::cli::check {

struct Scope {
  std::string author;   // as has_author() takes it
  std::string ns;       // "": all
  std::string release;  // of Helm, or an application of Argo CD; "": any object
};

struct Changes {
  // Oldest first, and without a tool's records, reports and hooks.
  Events own;
  std::set<ObjectKey> hook_jobs;
  // Later changes that have replaced the Pods or the data that `own` set.
  std::map<ObjectKey, kit::EventView> replaced;
  std::set<ObjectKey> standing;            // the Guards that standing guards have created
  std::optional<ObjectKey> reverted_by;    // one of them that has reverted the last of `own`
  std::set<std::string> other_namespaces;  // in which the author has changed something
  bool other_releases = false;  // the author has also changed objects outside of the release
  std::set<std::string> other_authors;  // who have changed something in the namespace
  Revision read_to;
};

// Reads the history from `read_to` up to now, as far as the reader may see it. Unless `adds`, the
// author's changes count as later ones. kExpired: that part of the history was compacted.
Status read_changes(Source& source, const Scope& scope, bool adds, Changes* changes);

}  // namespace kubus::cli::check
