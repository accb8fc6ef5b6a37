// The claims whose files are on one machine only, and the backups that are known to have them.
#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <vector>

#include "services/history/inquiry/source.h"

namespace kubus::inquiry {

// The ConfigMap in which machines record the last verified backup of each claim at each of their
// destinations. A key starts with the claim's uid and a period. A value is JSON, with `path`,
// `repository`, `savedAt`, `verifiedAt`, and for a folder the `node` of the machine that has it.
// `torn` is true if a database's files changed while they were copied.
ObjectKey backup_record_key();
// Returns its keys with their parsed values, except the entries from before a restore of the
// cluster, whose backups may have been deleted since.
Result<boost::json::object> read_backup_record(Source& source, Revision at = {});

struct OnlyCopy {
  ObjectKey claim;
  std::string backup = {};    // the archive's path; "": none is on record, or it is hidden
  bool hidden = false;        // the reader may not read the record
  std::string sentence = {};  // "Its last verified backup is from 2 hours ago"
  std::string standby = {};   // see standby_sentence(); "": no standby has a copy
};
// Returns the bound claims with files on that node, which may have been removed, except those of
// ephemeral volumes. kForbidden: the reader may not list the volumes or nodes.
Result<std::vector<OnlyCopy>> only_copies_on(Source& source, const std::string& node,
                                             Revision at = {});

}  // namespace kubus::inquiry
