// Saves the history of a running cluster in an archive file.
#pragma once

#include <boost/json/object.hpp>
#include <functional>
#include <string>
#include <vector>

#include "agents/machine/session/session.h"
#include "services/history/records/fetch/fetch.h"

namespace kubus::machine {

struct ExportOptions {
  std::string path;
  Revision from, to;    // 0: the entire history
  int64_t time_ns = 0;  // the file's present, to which its readers count ages; 0: now
  bool with_secrets = false;
  std::vector<std::string> masked = {};  // RESOURCE[.GROUP][/NAME]:PATH
  std::function<void(Revision at, Revision last)> progress = {};
  std::map<uint64_t, Buffer> disclosed = {};  // see archive::FetchOptions
  bool with_volumes = false;                  // a manifest of claims will lie beside it
  boost::json::object new_schedule = {};      // see MachineFacts
  std::optional<archive::Attachments> attachments = {};
};

// Writes the objects that existed at `from` and all later changes up to `to`, and verifies their
// hash chain. With secrets, it is a backup and has the cluster's settings too. The file appears
// once it is complete.
Result<archive::Fetched> fetch_archive(Session& session, const ExportOptions& options);

}  // namespace kubus::machine
