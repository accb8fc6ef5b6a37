#include "services/store/state/labels/label_index.h"

#include <algorithm>

#include "schemas/bus/event_generated.h"
#include "services/store/state/kind_snapshot.h"
#include "services/store/state/labels/postings.h"
#include "services/store/state/list_page.h"

namespace kubus::store {
namespace {

using selectors::LabelSelector;

constexpr size_t kMaxTerms = 8;  // the list's filter checks the others
// An index is stale once its changes exceed this fraction of its objects.
constexpr size_t kObjectsPerStaleChange = 4;

bool is_indexed(const LabelSelector::Requirement& requirement) {
  return requirement.op == LabelSelector::Op::kIn;
}

std::vector<LabelTerm> terms_of(const LabelSelector& selector) {
  std::vector<LabelTerm> terms;
  for (const LabelSelector::Requirement& requirement : selector.requirements()) {
    if (!is_indexed(requirement) || terms.size() == kMaxTerms) continue;
    LabelTerm& term = terms.emplace_back();
    for (const std::string& value : requirement.values)
      term.push_back(hash_of_label(requirement.key, value));
    std::ranges::sort(term);
  }
  return terms;
}

// Runs on a worker. nullopt: the postings exceed max_bytes, or an object can't be read.
std::optional<Postings> postings_of(const KindSnapshot& snapshot, size_t max_bytes) {
  Postings postings;
  ListQuery query;
  query.kind = &snapshot.kind();
  query.ns = snapshot.ns();
  query.limit = 0;
  query.max_work = SIZE_MAX;
  query.sink = [&](const Stored& stored) {
    if (postings.bytes() <= max_bytes) postings.add(stored.object(snapshot.kind()));
    return true;
  };
  ListPage page;
  if (!snapshot.list(query, &page) || postings.bytes() > max_bytes) return std::nullopt;
  postings.sort();
  return postings;
}

}  // namespace

struct LabelIndex::Index {
  Revision from;  // of the snapshot
  Revision head;  // the last event of its lane that it has seen
  // The snapshot's objects. Not set: the build failed, and is repeated when the index is stale.
  std::optional<Postings> base;
  Postings recent;  // later versions with new labels
  uint64_t objects = 0, changes = 0, used = 0;

  size_t bytes() const { return (base ? base->bytes() : 0) + recent.bytes(); }

  // Returns false if an event before this one is missing.
  bool add(const Published& change, bool of_namespace) {
    const auto* event = flatbuffers::GetRoot<wire::Event>(change.event.data());
    Revision previous(of_namespace ? event->previous_namespace() : event->previous_resource());
    if (std::exchange(head, change.revision) != previous) return false;
    bool same_labels = event->before() == nullptr || !event->before()->labels_changed();
    if (change.type == ChangeType::kModified && same_labels) return true;
    ++changes;
    if (change.type == ChangeType::kDeleted) return true;
    const auto* body = event->object() != nullptr ? event->object() : event->metadata();
    recent.add(Object::trusted(*change.kind, Payload({body->data(), body->size()}, nullptr)));
    return true;
  }

  // Returns the sorted keys of the candidates; nullopt if there are more than `max`.
  std::optional<std::vector<std::string_view>> find(std::span<const LabelTerm> terms,
                                                    size_t max) const {
    auto keys = base ? base->find(terms, max) : std::nullopt;
    if (!keys) return std::nullopt;
    auto later = recent.find(terms, max - keys->size());
    if (!later) return std::nullopt;
    std::ranges::sort(*later);
    auto middle = keys->insert(keys->end(), later->begin(), later->end());
    std::inplace_merge(keys->begin(), middle, keys->end());
    keys->erase(std::unique(keys->begin(), keys->end()), keys->end());
    return keys;
  }
};

LabelIndex::LabelIndex(const State& state, bus::Workers& workers, LabelIndexLimits limits)
    : state_(state), workers_(workers), limits_(limits) {}

LabelIndex::~LabelIndex() = default;

bool LabelIndex::supports(const LabelSelector& selector) {
  return std::ranges::any_of(selector.requirements(), is_indexed);
}

std::optional<Candidates> LabelIndex::find(const ListQuery& query, const LabelSelector& selector) {
  View view = state_.committed();
  if (view.past() || !supports(selector)) return std::nullopt;
  Scope scope(query.kind->number, query.ns.value_or(""));
  auto found = indexes_.find(scope);
  if (found == indexes_.end() ||
      found->second->head != view.head({query.kind, scope.second, {}, {}})) {
    indexes_.erase(scope);
    build(query, std::move(scope));
    return std::nullopt;
  }
  Index& index = *found->second;
  index.used = ++uses_;
  if (index.changes > std::max(limits_.min_stale_changes, index.objects / kObjectsPerStaleChange))
    build(query, std::move(scope));
  auto at = position_of(query, state_.cluster_id());
  if (!at) return std::nullopt;
  if (at->revision == 0) at->revision = view.revision().value();
  if (Revision(at->revision) < index.from || !view.readable_at(Revision(at->revision)))
    return std::nullopt;
  size_t share = view.count(*query.kind, query.ns) / limits_.min_objects_per_candidate;
  auto keys = index.find(terms_of(selector), std::min(limits_.max_candidates, share));
  if (!keys) return std::nullopt;
  return Candidates::read(view, query, *std::move(at), *keys, state_.cluster_id());
}

bool LabelIndex::covers(const ListQuery& query, Revision revision) const {
  auto found = indexes_.find(Scope(query.kind->number, query.ns.value_or("")));
  return found != indexes_.end() && found->second->from <= revision;
}

void LabelIndex::build(const ListQuery& query, Scope scope) {
  View view = state_.committed();
  uint64_t objects = view.count(*query.kind, query.ns);
  if (building_ || objects < limits_.min_objects) return;
  auto snapshot = state_.snapshot(*query.kind, query.ns);
  if (!snapshot) return;
  building_ = true;
  next_ = std::make_unique<Index>();
  next_->from = view.revision();
  next_->head = view.head({query.kind, scope.second, {}, {}});
  next_->objects = objects;
  next_scope_ = std::move(scope);
  auto base = std::make_shared<std::optional<Postings>>();
  auto job = [base, snapshot = *std::move(snapshot), max_bytes = limits_.max_bytes] {
    *base = postings_of(*snapshot, max_bytes);
  };
  workers_.run("labels", std::move(job), lifetime_.bind([this, base] {
    building_ = false;
    if (!next_) return;
    next_->base = std::move(*base);
    next_->used = ++uses_;
    indexes_[next_scope_] = std::move(next_);
    drop_least_used();
  }));
}

void LabelIndex::on_committed(const Committed& committed) {
  if (indexes_.empty() && !next_) return;
  bool grown = false;
  for (const Published& change : committed.events) {
    grown |= add(change, "");
    if (!change.ns.empty()) grown |= add(change, change.ns);
  }
  if (grown) drop_least_used();
}

bool LabelIndex::add(const Published& change, std::string_view ns) {
  bool grown = false;
  auto stays = [&](Index& index) {
    size_t before = index.recent.bytes();
    bool complete = index.add(change, !ns.empty());
    grown |= index.recent.bytes() != before;
    return complete && index.recent.bytes() <= limits_.max_recent_bytes;
  };
  ScopeView scope(change.kind->number, ns);
  if (next_ && ScopeView(next_scope_) == scope && !stays(*next_)) next_.reset();
  auto found = indexes_.find(scope);
  if (found != indexes_.end() && !stays(*found->second)) indexes_.erase(found);
  return grown;
}

void LabelIndex::drop_least_used() {
  auto used = [](const auto& entry) { return entry.second->used; };
  while (indexes_.size() > limits_.max_indexes || bytes() > limits_.max_bytes)
    indexes_.erase(std::ranges::min_element(indexes_, {}, used));
}

size_t LabelIndex::bytes() const {
  size_t bytes = 0;
  for (const auto& [scope, index] : indexes_) bytes += index->bytes();
  return bytes;
}

}  // namespace kubus::store
