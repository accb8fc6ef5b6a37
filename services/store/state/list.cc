// Pages of a list at one revision: existing objects, merged by key with names that were deleted
// since.
#include "services/store/state/list_page.h"
#include "services/store/state/pruner.h"
#include "services/store/state/stored.h"

namespace kubus::store {
namespace {

class Lister {
 public:
  Lister(const StateContext& context, const ListQuery& query, const ContinueToken& at,
         uint64_t limit, bool present)
      : context_(context), query_(query), at_(at), limit_(limit), present_(present) {}

  // Fills the page. Returns the last key inspected if there are more, or else "".
  std::string run(PageBuilder* page) {
    std::string prefix = object_prefix(at_.kind, at_.ns);
    std::string from = at_.after.empty() ? prefix : at_.after + '\0';
    Merged live = context_.tables.merged(Keyspace::kObjects, limit_),
           dead = context_.tables.merged(Keyspace::kDead, limit_);
    live.seek_from(from);
    if (!present_) dead.seek_from(from);
    std::string seen = at_.after;
    while (live.at_prefix(prefix) || dead.at_prefix(prefix)) {
      if (!page->has_room()) return seen;
      bool of_dead = !live.at_prefix(prefix) ||
                     (dead.at_prefix(prefix) && as_text(dead.key()) < as_text(live.key()));
      Merged& m = of_dead ? dead : live;
      if (!take(decode_entry(m.value()), page)) return seen;
      seen = as_text(m.key());
      m.next();
    }
    return "";
  }
  // Returns whether an object of the list has a pruned value, which makes the list impossible.
  bool pruned() const { return pruned_; }

 private:
  // Returns false if the page ends before the object.
  bool take(const ObjectEntry& entry, PageBuilder* page) {
    Revision at(at_.revision);
    Stored stored =
        present_ ? stored_of(context_, entry, limit_) : stored_at(context_, entry, at, limit_);
    if (query_.live_pages && stored.created > at) return true;
    pruned_ = stored.is_pruned();
    return !pruned_ && page->add(std::move(stored));
  }

  const StateContext& context_;
  const ListQuery& query_;
  const ContinueToken& at_;
  uint64_t limit_;
  bool present_, pruned_ = false;
};

// Counts the existing objects behind the token's key; nullopt: there are more than `max`.
std::optional<uint64_t> count_behind(const StateContext& context, const ContinueToken& at,
                                     uint64_t limit, size_t max) {
  std::string prefix = object_prefix(at.kind, at.ns);
  Merged live = context.tables.merged(Keyspace::kObjects, limit);
  uint64_t count = 0;
  for (live.seek_from(at.after + '\0'); live.at_prefix(prefix); live.next()) {
    if (++count > max) return std::nullopt;
  }
  return count;
}

}  // namespace

Status View::list(const ListQuery& query, ListPage* page) const {
  *page = ListPage();
  auto position = position_of(query, context_->cluster_id);
  if (!position.ok()) return position.error();
  ContinueToken at = *std::move(position);
  bool resumes = !query.token.empty() && at.revision == 0;
  bool present =
      !past_ && (query.live_pages || at.revision == 0 || Revision(at.revision) == revision_);
  if (at.revision == 0) at.revision = revision_.value();
  page->revision = Revision(at.revision);
  auto refused = [&](const Status& s) {
    page->items.clear();
    page->count = 0;
    if (s.error().code != Code::kExpired || query.token.empty()) return s;
    at.revision = 0;
    at.left.reset();
    page->token = encode_continue_token(at, context_->cluster_id);
    return s;
  };
  if (!query.live_pages) {
    // The token is from before a restore.
    if (!query.token.empty() && page->revision > revision_)
      return refused(Error(Code::kExpired, "the list's revision " +
                                               std::to_string(page->revision.value()) +
                                               " is ahead of the store; start the list again"));
    if (Status s = readable_at(page->revision); !s.ok()) return refused(s);
  }
  if (query.token.empty() && present && !query.filter) at.left = count(*query.kind, query.ns);
  if (resumes && present && !query.filter)
    at.left = count_behind(*context_, at, limit_, query.max_work);
  PageBuilder builder(query, page);
  Lister lister(*context_, query, at, limit_, present);
  std::string last = lister.run(&builder);
  if (lister.pruned()) return refused(value_pruned(*context_, *query.kind, page->revision));
  builder.end(std::move(at), std::move(last), context_->cluster_id);
  return {};
}

uint64_t View::count(const schema::KindInfo& kind, const std::optional<std::string>& ns) const {
  std::string lane =
      ns && !ns->empty() ? namespace_lane(kind.number, *ns) : resource_lane(kind.number);
  return context_->tables.lane(lane, limit_).live;
}

}  // namespace kubus::store
