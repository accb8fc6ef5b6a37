// Finds releases in the history, with the rights of the source's reader. Blocks.
#pragma once

#include <functional>

#include "services/history/inquiry/spans.h"
#include "services/history/releases/release.h"

namespace kubus::releases {

inline constexpr size_t kDefaultListed = 20, kMaxListed = 100;

// Empty members select all releases.
struct Query {
  std::string ns = {}, application = {};
  inquiry::NamedPoint since = {}, until = {};  // of a release's first change
  uint64_t revision = 0;                       // any change of the release
  std::string commit = {};                     // the start of its hash
  size_t limit = kDefaultListed;
  // Returns the commit that a GitOps tool was syncing at a revision, or "".
  std::function<std::string(inquiry::Source&, uint64_t)> synced_commit = {};
};

struct Listing {
  std::vector<Release> items;  // newest first
  uint64_t next = 0;           // the `until` of the next page; 0: there are no older releases
};

// The work is bounded, so a page can be short or empty. kNotFound: no release has `revision`.
Result<Listing> list_releases(inquiry::Source& source, const Query& query, inquiry::Notes* notes);

// Returns the answer of /history/v1/releases.
boost::json::object to_json(const Listing& listing);

}  // namespace kubus::releases
