// The figures and access logs that a node keeps. The Ingress agent appends to them, and the kubelet
// reads and purges them, as it does with the logs that the runtime writes. Any file may be removed
// at any time. Blocks on the disk.
//
// A file is DIR/NAMESPACE/KEY/SERIES.START.REVISION. KEY is the route's kept::purge_key(), START
// the time of the first entry in Unix microseconds, and REVISION that of the route then. Requests
// that matched no rule belong to the Node, in the namespace "_".
//
// The kubelet appends the calls of Pods. Their route is the calling workload: it has no resource,
// and its name is a kept::owner_name().
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"
#include "services/common/kinds/kept/purges.h"
#include "services/common/kinds/kept/query.h"
#include "services/common/kinds/requests/figures.h"

namespace kubus::requests {

inline constexpr int64_t kSecondUs = 1'000'000;

// kLines is text. Each line starts with a codec::format_micro_time(), which is later than that of
// the line before. The others have a record_of() each interval and each minute.
enum class Series : uint8_t { kLines, kIntervals, kMinutes, kCallIntervals, kCallMinutes };

struct Entries {
  RouteName route;
  uint64_t revision = 0;
  Series series = Series::kLines;
  int64_t start_us = 0;
  std::string bytes;
};

// One thread at a time.
class Appender {
 public:
  // It holds each kind of files near `max_bytes`, also while the kubelet is away.
  Appender(std::string dir, uint64_t max_bytes) : dir_(std::move(dir)), max_bytes_(max_bytes) {}
  Status append(const Entries& entries);
  // May be called on any thread.
  const std::string& dir() const { return dir_; }

 private:
  struct Current {
    int64_t start_us = 0;
    uint64_t revision = 0, bytes = 0;
  };
  std::string dir_;
  uint64_t max_bytes_, since_trim_ = 0;
  int64_t hour_ = 0;
  std::map<std::pair<RouteName, Series>, Current> current_;
};

struct Sizes {
  uint64_t figures = 0, lines = 0;
};
// Returns how a node's limit for logs and usage applies. Lines get only what the Pods leave, but
// always enough for the latest requests, as running containers do.
Sizes room_within(uint64_t limit, uint64_t of_pods);
// Removes the files that were last written `keep_seconds` before `now_seconds`. Beyond the room it
// removes the oldest files of the routes that take most. Returns what stays, with its folders.
Sizes trim_files(const std::string& dir, int64_t now_seconds, int64_t keep_seconds, Sizes room);
// Removes the files that a purge covers, once for each purge.
Status purge_files(const std::string& dir, const kept::Purges& purges);

struct KeptFile {
  std::string path;
  Series series = Series::kLines;
  int64_t start_us = 0, written = 0;  // the second in Unix seconds
  uint64_t revision = 0, bytes = 0;
};
// Returns the files of each route, oldest first. `owner` "": of all routes; with `ns` "", of all
// namespaces.
std::vector<std::vector<KeptFile>> files_by_route(const std::string& dir, const std::string& ns,
                                                  const std::string& owner);

}  // namespace kubus::requests
