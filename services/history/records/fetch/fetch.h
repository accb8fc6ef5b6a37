// Writes the history of a running cluster to an archive: requests it in pages over the bus and
// verifies the hash chain. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "bus/kit/client.h"
#include "services/history/records/file/file.h"

namespace kubus::archive {

struct FetchOptions {
  Revision from, to;  // to 0: up to the newest revision at the start
  bool with_secrets = false;
  std::vector<std::string> paths;  // fields to mask, RESOURCE[.GROUP][/NAME]:PATH
  uint32_t page_bytes = 0;         // 0: the store's default
  std::string source;              // of the requests, for the audit log
  // Creates the archive; called for each attempt. Must leave no file if finish() isn't called.
  std::function<Result<std::unique_ptr<FileWriter>>(const FileHeader&)> create;
  // Called regularly with the position. May be empty.
  std::function<void(Revision at, Revision last)> progress = {};
  // Confidential bodies that the archive gets unencrypted, by revision.
  std::map<uint64_t, Buffer> disclosed = {};
  std::optional<Attachments> attachments = {};
};

struct Fetched {
  uint64_t records = 0;
  Revision base, last;
};

class Fetch {
 public:
  using Done = std::function<void(Result<Fetched>)>;

  // Archives the objects that exist at `from`, or at the oldest revision, and all events after it
  // up to `to`. Starts again, a few times, if the store compacts the history meanwhile. Calls
  // `done` once, never before the constructor returns. kExpired: `to` was compacted; kUnavailable:
  // the history is compacted faster than it can be read; kInternal: the store sent invalid data;
  // also errors of the client and the writer. The destructor cancels without calling `done`.
  Fetch(bus::Ports ports, kit::Client& client, FetchOptions options, Done done);
  ~Fetch();
  Fetch(const Fetch&) = delete;

 private:
  class Attempt;
  void begin();
  void over(Result<Fetched> result);

  bus::Ports ports_;
  kit::Client& client_;
  FetchOptions options_;
  Done done_;
  int attempts_ = 0;
  std::unique_ptr<Attempt> attempt_;
  std::unique_ptr<bus::Timer> again_;
};

}  // namespace kubus::archive
