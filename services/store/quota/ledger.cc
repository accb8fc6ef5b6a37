#include "services/store/quota/ledger.h"

#include <algorithm>
#include <utility>

#include "services/store/kinds/kinds.h"

namespace kubus::store {
namespace {

constexpr int64_t kNanosecondsPerSecond = 1'000'000'000;

const schema::KindInfo& quota_kind() {
  static const schema::KindInfo& kQuotas = schema::builtin_kind("", "resourcequotas");
  return kQuotas;
}

Object object_over(const schema::KindInfo& kind, ByteView bytes) {
  return bytes.empty() ? Object() : Object::trusted(kind, Payload(bytes, nullptr));
}

// Calls f with each object of a kind; in all namespaces if `ns` is null.
template <class F>
void each_object(const View& view, const schema::KindInfo& kind, const std::string_view* ns, F f) {
  ListQuery query{.kind = &kind, .limit = 0, .max_bytes = SIZE_MAX, .max_work = SIZE_MAX};
  if (ns != nullptr) query.ns = std::string(*ns);
  query.sink = [&](const Stored& stored) {
    f(stored.object(kind));
    return true;
  };
  ListPage page;
  // The present state can always be read.
  (void)view.list(query, &page);
}

// Adds what one object uses, or with factor -1 subtracts it.
void add_usage(const Quota& quota, const Object& object, const Amounts& usage, int factor,
               std::vector<Quantity>* added) {
  if (!object || !quota.counts(object)) return;
  for (size_t i = 0; i < quota.limits().size(); ++i) {
    auto at = usage.find(quota.limits()[i].resource);
    if (at == usage.end()) continue;
    Quantity& sum = (*added)[i];
    sum = factor > 0 ? sum + at->second : sum - at->second;
  }
}

void add_used(const std::vector<Quantity>& added, Quota* quota) {
  for (size_t i = 0; i < added.size(); ++i) {
    Quantity& used = quota->limits()[i].used;
    used = used + added[i];
  }
}

bool has_amounts(const std::vector<std::vector<Quantity>>& added) {
  return std::any_of(added.begin(), added.end(), [](const std::vector<Quantity>& of_quota) {
    return std::any_of(of_quota.begin(), of_quota.end(),
                       [](const Quantity& q) { return !q.is_zero(); });
  });
}

// Objects of these kinds use more than their number.
bool is_measured(const schema::KindInfo& kind) {
  return kind.group.empty() &&
         (kind.builtin_resource() == "pods" || kind.builtin_resource() == "services" ||
          kind.builtin_resource() == "persistentvolumeclaims");
}

}  // namespace

// ---- the state ----

void QuotaLedger::find_quotas(const View& view) {
  each_object(view, quota_kind(), nullptr,
              [&](const Object& quota) { spaces_.try_emplace(std::string(quota.ns())); });
  found_ = true;
}

void QuotaLedger::load(const View& view, int64_t now, std::string_view ns, Space* space) {
  *space = Space();
  each_object(view, quota_kind(), &ns,
              [&](const Object& quota) { space->quotas.emplace_back(quota, view.kinds()); });
  std::vector<const schema::KindInfo*> kinds;
  for (Quota& quota : space->quotas) {
    for (Quota::Limit& limit : quota.limits()) {
      if (is_measured(*limit.kind)) {
        kinds.push_back(limit.kind);
      } else if (!quota.has_scopes()) {
        limit.used = Quantity::of(static_cast<int64_t>(view.count(*limit.kind, std::string(ns))));
      }
    }
  }
  std::sort(kinds.begin(), kinds.end());
  kinds.erase(std::unique(kinds.begin(), kinds.end()), kinds.end());
  for (const schema::KindInfo* kind : kinds) {
    each_object(view, *kind, &ns, [&](const Object& object) {
      Amounts usage = usage_of(object, now);
      int64_t end = end_of_usage(object);
      if (end > now) space->valid_until = std::min(space->valid_until, end);
      for (Quota& quota : space->quotas) {
        std::vector<Quantity> added(quota.limits().size());
        add_usage(quota, object, usage, 1, &added);
        add_used(added, &quota);
      }
    });
  }
  space->loaded = true;
}

QuotaLedger::Space* QuotaLedger::space_of(const Transaction& tx, std::string_view ns) {
  auto at = spaces_.find(ns);
  if (at == spaces_.end()) return nullptr;
  int64_t now = tx.time_ns() / kNanosecondsPerSecond;
  if (!at->second.loaded || at->second.valid_until <= now) {
    View view = tx.view();
    load(view, now, ns, &at->second);
    undo_.push_back({view.revision(), std::string(ns), {}});
  }
  if (!at->second.quotas.empty()) return &at->second;
  spaces_.erase(at);
  return nullptr;
}

void QuotaLedger::follow_kinds(const View& view) {
  uint64_t changes = view.kinds().changes();
  if (std::exchange(kinds_changes_, changes) == changes) return;
  for (auto& [ns, space] : spaces_) {
    if (std::ranges::none_of(space.quotas, &Quota::counts_custom_kinds)) continue;
    space.loaded = false;
    changed_[ns] = view.revision();
  }
}

void QuotaLedger::undo_from(Revision next) {
  for (; !undo_.empty() && undo_.back().revision >= next; undo_.pop_back()) {
    const Undo& undo = undo_.back();
    Space& space = spaces_[undo.ns];
    if (undo.added.empty()) space.loaded = false;
    for (size_t q = 0; space.loaded && q < undo.added.size(); ++q) {
      std::vector<Quota::Limit>& limits = space.quotas[q].limits();
      for (size_t i = 0; i < limits.size(); ++i) limits[i].used = limits[i].used - undo.added[q][i];
    }
  }
}

void QuotaLedger::forget(Revision durable) {
  while (!undo_.empty() && undo_.front().revision <= durable) undo_.pop_front();
}

// ---- changes ----

Status QuotaLedger::charge(const Transaction& tx, const Entry& entry) {
  if (!found_) find_quotas(tx.view());
  Revision next = tx.next_revision();
  undo_from(next);
  bool is_quota = &entry.kind == &quota_kind();
  if (is_quota) spaces_.try_emplace(std::string(entry.ns));
  if (spaces_.empty()) return {};
  follow_kinds(tx.view());
  Space* space = space_of(tx, entry.ns);
  if (is_quota) changed_[std::string(entry.ns)] = next;
  if (space != nullptr) {
    if (Status s = count(tx, entry, space); !s) return s;
  }
  if (!is_quota || entry.of_status) return {};
  // Its limits may have changed, and are read with the next change.
  spaces_[std::string(entry.ns)].loaded = false;
  undo_.push_back({next, std::string(entry.ns), {}});
  return {};
}

Status QuotaLedger::count(const Transaction& tx, const Entry& entry, Space* space) {
  auto limits_it = [&](const Quota& quota) { return quota.limits_kind(entry.kind); };
  if (std::none_of(space->quotas.begin(), space->quotas.end(), limits_it)) return {};
  Object before = object_over(entry.kind, entry.before),
         after = object_over(entry.kind, entry.after);
  if (entry.of_status && before && after && same_usage(before, after)) return {};
  int64_t now = tx.time_ns() / kNanosecondsPerSecond;
  Amounts was = before ? usage_of(before, now) : Amounts();
  Amounts is = after ? usage_of(after, now) : Amounts();
  std::vector<std::vector<Quantity>> added;
  for (const Quota& quota : space->quotas) {
    std::vector<Quantity>& sum = added.emplace_back(quota.limits().size());
    add_usage(quota, after, is, 1, &sum);
    add_usage(quota, before, was, -1, &sum);
    if (entry.of_status || !after) continue;
    std::string why = !before && quota.counts(after) ? quota.missing(after) : "";
    if (why.empty()) why = quota.refusal(sum);
    if (!why.empty()) return kinds::forbidden(entry.kind, entry.name, why);
  }
  if (after) space->valid_until = std::min(space->valid_until, end_of_usage(after));
  // Time has ended its usage, but the status may still include it.
  if (before && end_of_usage(before) <= now) changed_[std::string(entry.ns)] = tx.next_revision();
  if (!has_amounts(added)) return {};
  for (size_t q = 0; q < added.size(); ++q) add_used(added[q], &space->quotas[q]);
  changed_[std::string(entry.ns)] = tx.next_revision();
  undo_.push_back({tx.next_revision(), std::string(entry.ns), std::move(added)});
  return {};
}

std::vector<QuotaLedger::Changed> QuotaLedger::take_changed(const Transaction& tx) {
  undo_from(tx.next_revision());
  follow_kinds(tx.view());
  std::vector<Changed> out;
  for (const auto& [ns, cause] : std::exchange(changed_, {})) {
    if (const Space* space = space_of(tx, ns)) out.push_back({ns, cause, space->quotas});
  }
  return out;
}

}  // namespace kubus::store
