// delete: removes the object, or marks it as terminating until its grace period and finalizers are
// done.
#include <algorithm>

#include "schemas/core/v1/event_generated.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/storage/kept.h"
#include "services/common/kinds/storage/storage.h"
#include "services/store/admission/phases.h"
#include "services/store/admission/review_chain.h"
#include "services/store/admission/reviews.h"
#include "services/store/custom/definitions.h"
#include "services/store/errors/errors.h"
#include "services/store/kinds/indexed.h"
#include "services/store/kinds/kinds.h"
#include "services/store/reads/reads.h"
#include "services/store/verbs/verbs.h"
#include "services/store/write/kind_table.h"
#include "services/store/write/write.h"

namespace kubus::store {
namespace {

using kinds::has;
using kinds::make_array;
using kinds::make_object;
using kinds::number_in;
using kinds::object_in;

// Limits for deleting a collection. A continue token means that more objects are left.
constexpr size_t kMaxRemoved = 10'000, kMaxRemovedBytes = 8 << 20;
constexpr size_t kMaxReviewedRemovals = 128;  // each is a call of a webhook
// All Events of a namespace are deleted together with it, in one atomic request.
constexpr size_t kMaxEventsRemoved = 50'000, kMaxEventBytesRemoved = 64 << 20;

void set_finalizer(json::object& object, std::string_view name, bool present) {
  json::object& meta = make_object(object, "metadata");
  const json::array& have = kinds::array_in(meta, "finalizers");
  auto at = std::find(have.begin(), have.end(), json::value(name));
  if ((at != have.end()) == present) return;
  json::array& finalizers = make_array(meta, "finalizers");
  if (present) {
    finalizers.emplace_back(name);
    return;
  }
  finalizers.erase(std::find(finalizers.begin(), finalizers.end(), json::value(name)));
  if (finalizers.empty()) meta.erase("finalizers");
}

// Sets the finalizer that makes the object wait for its dependents.
void set_propagation(wire::Propagation propagation, json::object& object) {
  if (propagation == wire::Propagation::Default) return;
  set_finalizer(object, "orphan", propagation == wire::Propagation::Orphan);
  set_finalizer(object, "foregroundDeletion", propagation == wire::Propagation::Foreground);
}

void mark(Scope& s, Draft* draft, int64_t grace) {
  int64_t now = s.tx->time_ns() / kSecond;
  json::object& object = draft->now.get_object();
  json::object& meta = make_object(object, "metadata");
  meta["deletionTimestamp"] = codec::format_time(now + grace);
  meta["deletionGracePeriodSeconds"] = grace;
  kinds::begin_delete(*draft->kind, object);
  if (has(meta, "generation")) meta["generation"] = number_in(meta, "generation") + 1;
  draft->also_changed = {"metadata.deletionTimestamp", "metadata.deletionGracePeriodSeconds"};
}

// A repeated delete can only shorten the grace period.
void shorten(Scope& s, Draft* draft, int64_t grace) {
  json::object& meta = make_object(draft->now.get_object(), "metadata");
  if (grace >= number_in(meta, "deletionGracePeriodSeconds")) return;
  int64_t now = s.tx->time_ns() / kSecond;
  auto ends = codec::parse_time(kinds::text_in(meta, "deletionTimestamp"));
  int64_t end = std::min(ends.value_or(now), now + grace);
  meta["deletionTimestamp"] = codec::format_time(end);
  meta["deletionGracePeriodSeconds"] = grace;
  draft->also_changed = {"metadata.deletionTimestamp", "metadata.deletionGracePeriodSeconds"};
}

// Deletes an object as it is stored. Half of the writes of a busy cluster are Events, and each of
// them is deleted some time.
Step remove_aged(Scope& s, Draft* draft) {
  const schema::KindInfo& kind = *draft->kind;
  json::object metadata(s.memory);
  metadata["uid"] = draft->before.object(kind).uid();
  draft->now = json::value(json::object(s.memory), s.memory);
  draft->now.get_object()["metadata"] = std::move(metadata);
  draft->manager = writer_of(s, kind).name;
  return write_removal(s, draft);
}

// Whether nothing but its own deletion follows from deleting the object. Expiry ignores finalizers,
// as in Kubernetes.
bool is_simple(const Scope& s, const Stored& stored) {
  if (!kinds::is_aged(*s.kind)) return false;
  if (s.caller.actor == "store") return true;
  const auto* meta = stored.object(*s.kind).as<core::v1::Event>()->metadata();
  return !meta->finalizers() || meta->finalizers()->size() == 0;
}

// An undo writes only the claim, so no precondition on the volume tells an expiry, a purge or a
// node with a full disk that the undo was faster.
Status check_not_restored(const Scope& s, const Draft& draft) {
  static const schema::KindInfo& kVolumes = schema::builtin_kind("", "persistentvolumes");
  static const schema::KindInfo& kClaims = schema::builtin_kind("", "persistentvolumeclaims");
  if (draft.kind->number != kVolumes.number) return {};
  Object volume = draft.before.object(kVolumes);
  std::string key = storage::claim_key_of(volume);
  size_t slash = key.find('/');
  if (slash == std::string::npos) return {};
  Stored stored = s.find(kClaims, key.substr(0, slash), key.substr(slash + 1));
  if (!stored) return {};
  Object claim = stored.object(kClaims);
  if (claim.uid() == storage::claim_uid_of(volume) || !storage::restores(claim, volume)) return {};
  return conflict(kVolumes, draft.name, "an undo is attaching it to the claim " + key);
}

// Elections and the API's Service live in these. Without the elections, no controller would finish
// the deletion.
Status check_not_needed(const Draft& draft) {
  bool needed =
      draft.kind->builtin_resource() == "namespaces" &&
      (draft.name == "default" || draft.name == "kube-system" || draft.name == "kube-public");
  if (!needed) return {};
  return kinds::forbidden(*draft.kind, draft.name, "this namespace may not be deleted");
}

RemoveOptions options_of(const wire::Operation& op) {
  RemoveOptions out;
  if (op.grace_seconds()) out.grace_seconds = *op.grace_seconds();
  out.propagation = static_cast<uint8_t>(op.propagation());
  return out;
}

// Selects the objects of a collection whose deletions are reviewed. A run deletes none while an
// answer is missing, so later runs don't wait for objects that have changed or appeared meanwhile:
// the page ends before them. New objects before the first reviewed one stay.
Status select_reviewed_page(Scope& s, PageLimits limits, ListPage* page) {
  if (Status st = select_page(s, limits, page); !st) return st;
  auto reviewed = [&](const Stored& stored) {
    return s.admission->reviewed_revision(std::string(stored.object(*s.kind).name()));
  };
  // Rules can leave out names.
  auto needs_review = [&](const Stored& stored) {
    Object object = stored.object(*s.kind);
    Target target{*s.kind, s.ns, "", "DELETE", object.name()};
    return phase_matches(s, Phase::kMutate, target) || phase_matches(s, Phase::kValidate, target);
  };
  auto is_current = [&](const Stored& stored) {
    return stored.revision > s.admission->start() || reviewed(stored) == stored.revision ||
           !needs_review(stored);
  };
  std::vector<Stored>& items = page->items;
  auto first =
      std::ranges::find_if(items, [&](const Stored& o) { return reviewed(o).has_value(); });
  if (first == items.end()) return {};
  auto end = std::find_if_not(first + 1, items.end(), is_current);
  auto added = first - items.begin();
  if (end != items.end()) {
    limits.objects = static_cast<size_t>(end - items.begin());
    *page = {};
    if (Status st = select_page(s, limits, page); !st) return st;
  }
  end = items.begin() + added;
  items.erase(std::remove_if(items.begin(), end, needs_review), end);
  return {};
}

}  // namespace

Step remove_gracefully(Scope& s, Draft* draft, const RemoveOptions& options) {
  const schema::KindInfo& kind = *draft->kind;
  if (Status st = check_not_needed(*draft); !st) return st;
  if (Status st = check_not_restored(s, *draft); !st) return st;
  draft->now = json::value(draft->old, s.memory);
  draft->manager = writer_of(s, kind).name;
  json::object& object = draft->now.get_object();
  // The garbage collector removes its finalizer with a patch.
  if (std::ranges::count(kind.verbs, "patch") > 0)
    set_propagation(static_cast<wire::Propagation>(options.propagation), object);
  if (kind == definition_kind()) begin_definition_delete(s, object);
  int64_t grace = kinds::grace_period(kind, object, options.grace_seconds);
  if (!has(object_in(object, "metadata"), "deletionTimestamp")) {
    if (grace == 0 && kinds::removable(kind, object)) return write_removal(s, draft);
    mark(s, draft, grace);
  } else if (options.grace_seconds) {
    shorten(s, draft, grace);
  }
  return write_object(s, draft);
}

Step run_remove(Scope& s) {
  if (!s.subresource.empty())
    return Error(Code::kMethodNotAllowed, std::string(s.subresource) + " cannot be deleted");
  Draft draft(s.memory);
  draft.kind = s.kind;
  draft.ns = s.ns;
  draft.name = s.name;
  draft.before = s.find(*s.kind, s.ns, s.name);
  bool simple = draft.before && is_simple(s, draft.before);
  if (!simple) {
    if (Step st = load(s, &draft); !st) return st;
  }
  if (Status st = check_preconditions(s, *s.kind, s.name, draft.before, nullptr); !st) return st;
  if (Step st = review_removal(s, draft); !st) return st;
  return simple ? remove_aged(s, &draft) : remove_gracefully(s, &draft, options_of(s.op));
}

Step run_remove_collection(Scope& s) {
  PageLimits limits{kMaxRemoved, kMaxRemovedBytes, true};
  if (kinds::is_aged(*s.kind)) limits = {kMaxEventsRemoved, kMaxEventBytesRemoved, true};
  // The Events of a Namespace are deleted with it, and can't be left for another request.
  bool with_namespace = kinds::is_aged(*s.kind) && s.caller.actor == "controllers";
  bool reviewed = !with_namespace && is_reviewed(s, "DELETE");
  if (reviewed) limits.objects = kMaxReviewedRemovals;
  if (s.op.limit() != 0) limits.objects = std::min<size_t>(limits.objects, s.op.limit());
  if (s.op.max_bytes() != 0) limits.bytes = std::min<size_t>(limits.bytes, s.op.max_bytes());
  ListPage page;
  Status selected =
      reviewed ? select_reviewed_page(s, limits, &page) : select_page(s, limits, &page);
  if (!selected) return selected;
  std::vector<Payload> items;
  Revision last = s.view().revision();
  size_t bytes = 0;
  bool waits = false;
  for (const Stored& stored : page.items) {
    Object object = stored.object(*s.kind);
    std::string ns(object.ns()), name(object.name());
    Draft draft{json::storage_ptr()};
    draft.kind = s.kind;
    draft.ns = ns;
    draft.name = name;
    draft.before = stored;
    if (Status st = check_preconditions(s, *s.kind, name, stored, nullptr); !st) return st;
    Step review = with_namespace ? Step() : review_removal(s, draft);
    if (review.refusal() != nullptr) return review;
    waits |= !review;
    if (waits) continue;  // this run only starts the reviews
    if (is_simple(s, stored)) {
      if (Step st = remove_aged(s, &draft); !st) return st;
    } else {
      draft.old = codec::to_value(*s.kind, stored.bytes.view());
      if (Step st = remove_gracefully(s, &draft, options_of(s.op)); !st) return st;
    }
    last = s.out->revision;
    if (s.op.return_object() && !s.out->object.empty() && bytes < kMaxObjectBytes)
      items.push_back(s.out->object);
    bytes += stored.bytes.size();
  }
  if (waits) return Wait::kReview;
  s.out->continue_token = std::move(page.token);
  s.out->remaining = page.remaining;
  s.out->items = std::move(items);
  s.out->object = Payload();
  s.out->gone = false;
  s.out->revision = last;
  return {};
}

}  // namespace kubus::store
