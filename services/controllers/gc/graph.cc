#include "services/controllers/gc/graph.h"

#include <algorithm>

#include "schemas/lib/base/hex.h"
#include "schemas/meta/v1/meta_generated.h"

namespace kubus::controllers::gc {
namespace {

constexpr size_t kDigits = 32;

uint64_t hash(std::string_view text, uint64_t seed) {
  for (char c : text) seed = (seed ^ static_cast<unsigned char>(c)) * 1099511628211u;
  return seed;
}

}  // namespace

Uid Uid::of(std::string_view text) {
  Uid out;
  size_t digits = 0;
  for (char c : text) {
    int d = hex_value(c, HexCase::kLower);
    if (c == '-') continue;
    if (d < 0 || digits == kDigits)
      return {hash(text, 14695981039346656037u), hash(text, 1099511628211u)};
    uint64_t& word = digits < kDigits / 2 ? out.high : out.low;
    word = word << 4 | static_cast<uint64_t>(d);
    ++digits;
  }
  if (digits == kDigits) return out;
  return {hash(text, 14695981039346656037u), hash(text, 1099511628211u)};
}

OwnerUids owners_of(const Object& object) {
  OwnerUids out;
  const auto* refs = object.meta().owner_references();
  if (!refs) return out;
  for (const auto* r : *refs) {
    if (r->uid()) out.push_back(r->uid()->string_view());
  }
  return out;
}

bool has_finalizer(const Object& object, std::string_view name) {
  const auto* all = object.meta().finalizers();
  return all && std::any_of(all->begin(), all->end(),
                            [&](const auto* f) { return f->string_view() == name; });
}

void Graph::on_change(const Object& before, const Object& now) {
  bool both_live = before && now && !before.terminating() && !now.terminating();
  if (both_live && before.uid() == now.uid() && owners_of(before) == owners_of(now)) return;
  if (before) {
    for (std::string_view owner : owners_of(before)) {
      auto at = by_owner_.find(Uid::of(owner));
      if (at == by_owner_.end()) continue;
      at->second.erase(before.key());
      if (at->second.empty()) by_owner_.erase(at);
    }
    Uid uid = Uid::of(before.uid());
    terminating_.erase(uid);
    if (!now || now.uid() != before.uid()) present_.erase(uid);
  }
  if (!now) return;
  for (std::string_view owner : owners_of(now)) by_owner_[Uid::of(owner)].insert(now.key());
  present_.insert(Uid::of(now.uid()));
  if (now.terminating()) terminating_.insert_or_assign(Uid::of(now.uid()), now.key());
}

std::vector<ObjectKey> Graph::dependents(std::string_view uid) const {
  auto at = by_owner_.find(Uid::of(uid));
  if (at == by_owner_.end()) return {};
  return {at->second.begin(), at->second.end()};
}

const ObjectKey* Graph::terminating(std::string_view uid) const {
  auto at = terminating_.find(Uid::of(uid));
  return at == terminating_.end() ? nullptr : &at->second;
}

Verdict decide(const std::vector<OwnerLink>& owners, bool has_dependents) {
  Verdict out;
  bool present = false, waiting = false;
  std::vector<std::string> unknown, absent;
  for (const OwnerLink& o : owners) {
    present |= o.state == Owner::kPresent;
    waiting |= o.state == Owner::kWaiting;
    if (o.state == Owner::kUnknown) unknown.push_back(o.uid);
    if (o.state == Owner::kAbsent || o.state == Owner::kWaiting) absent.push_back(o.uid);
  }
  if (!unknown.empty()) {
    out.action = Verdict::Action::kLookUp;
    out.uids = std::move(unknown);
  } else if (present && !absent.empty()) {
    out.action = Verdict::Action::kUnlink;
    out.uids = std::move(absent);
  } else if (!present && !absent.empty()) {
    out.action = Verdict::Action::kDelete;
    out.foreground = waiting && has_dependents;
  }
  return out;
}

}  // namespace kubus::controllers::gc
