#include "services/store/state/labels/candidates.h"

#include <algorithm>

#include "services/store/state/encoding.h"
#include "services/store/state/list_page.h"

namespace kubus::store {
namespace {

// For one page. The maximum takes the loop about a millisecond. The minimum keeps a list with a
// small limit from needing a request for each candidate that doesn't match.
constexpr size_t kMinCandidates = 64, kMaxCandidates = 512, kMaxCandidateBytes = 2 << 20;

}  // namespace

std::optional<Candidates> Candidates::read(const View& view, const ListQuery& query,
                                           ContinueToken at, std::span<const std::string_view> keys,
                                           std::string cluster) {
  size_t max =
      query.limit == 0 ? kMaxCandidates : std::clamp(query.limit, kMinCandidates, kMaxCandidates);
  Candidates out;
  size_t bytes = 0;
  auto key = std::ranges::upper_bound(keys, std::string_view(at.after));
  for (; key != keys.end() && out.candidates_.size() < max && bytes < kMaxCandidateBytes; ++key) {
    View::Name name = decode_object_key(*key);
    auto stored = view.find_at(*query.kind, name.ns, name.name, Revision(at.revision));
    if (!stored) return std::nullopt;
    bytes += stored->bytes.size();
    out.candidates_.push_back({std::string(*key), *std::move(stored)});
  }
  out.more_ = key != keys.end();
  out.at_ = std::move(at);
  out.cluster_ = std::move(cluster);
  return out;
}

ListPage Candidates::page(const ListQuery& query) const {
  ListPage page;
  page.revision = Revision(at_.revision);
  PageBuilder builder(query, &page);
  size_t taken = 0;
  while (taken < candidates_.size() && builder.has_room() && builder.add(candidates_[taken].stored))
    ++taken;
  bool more = more_ || taken < candidates_.size();
  builder.end(at_, more ? candidates_.at(taken - 1).key : "", cluster_);
  return page;
}

}  // namespace kubus::store
