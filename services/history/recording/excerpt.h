// Exports one namespace by ordinary reads, so the file has no more than its reader may see. Blocks.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "services/history/inquiry/spans.h"
#include "services/history/records/file/file.h"

namespace kubus::recording {

struct ExcerptOptions {
  std::string path;
  // With the cluster, the namespace and the time. `from` and `to` may be 0.
  archive::FileHeader header;
  std::vector<std::string> masked;       // RESOURCE[.GROUP][/NAME]:PATH
  std::map<uint64_t, Buffer> disclosed;  // confidential bodies, by revision
  archive::Attachments attachments;
};

struct Excerpt {
  uint64_t records = 0;
  Revision base, last;
};

// Writes the objects and events of the namespace, and of the cluster-wide kinds that the reader may
// list and watch. Secrets have only metadata. kForbidden: the reader may read nothing there.
Result<Excerpt> write_excerpt(inquiry::Source& source, const ExcerptOptions& options);

}  // namespace kubus::recording
