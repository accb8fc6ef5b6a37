#include "schemas/lib/schema/registry.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <map>
#include <mutex>
#include <shared_mutex>

#include "schemas/lib/base/check.h"
#include "schemas/lib/base/nearest.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/schema/custom_info.h"
#include "schemas/lib/schema/late_kinds.h"
#include "schemas/lib/schema/registry_builder.h"

extern "C" {
extern const uint8_t kubus_reflection_begin[];
extern const uint8_t kubus_reflection_end[];
}

namespace kubus::schema {
namespace {

bool is_called(const KindInfo& kind, const std::string& word) {
  return kind.resource == word || kind.singular == word || to_lower(kind.kind) == word ||
         std::find(kind.short_names.begin(), kind.short_names.end(), word) !=
             kind.short_names.end();
}

// Names are short, so this reads whole words, of which the last two may overlap.
inline size_t hash_name(std::string_view name) {
  uint64_t hash = name.size();
  auto mix = [&](auto word, size_t offset) {
    std::memcpy(&word, name.data() + offset, sizeof word);
    hash = std::rotl((hash ^ word) * 0x9e3779b97f4a7c15U, 32);
  };
  if (name.size() < sizeof(uint32_t)) {
    for (size_t i = 0; i < name.size(); ++i) mix(uint8_t{}, i);
    return hash;
  }
  for (size_t i = 0; i + sizeof(uint64_t) <= name.size(); i += sizeof(uint64_t)) mix(uint64_t{}, i);
  if (size_t rest = name.size() % sizeof(uint64_t); rest > sizeof(uint32_t))
    mix(uint32_t{}, name.size() - rest);
  mix(uint32_t{}, name.size() - sizeof(uint32_t));
  return hash;
}

}  // namespace

void TypeInfo::index_names() {
  by_name.assign(std::bit_ceil(3 * fields.size()), 0);
  const size_t mask = by_name.size() - 1;
  for (size_t i = 0; i < fields.size(); ++i) {
    size_t slot = hash_name(fields[i].name);
    while (by_name[slot & mask] != 0) ++slot;
    by_name[slot & mask] = static_cast<uint32_t>(i + 1);
  }
}

const FieldInfo* TypeInfo::find(std::string_view json_name) const {
  if (by_name.empty()) return nullptr;
  const size_t mask = by_name.size() - 1;
  for (size_t slot = hash_name(json_name);; ++slot) {
    uint32_t number = by_name[slot & mask];
    if (number == 0) return nullptr;
    const FieldInfo* field = fields.data() + (number - 1);
    if (field->name == json_name) return field;
  }
}

std::string_view TypeInfo::nearest(std::string_view json_name) const {
  std::string_view best;
  size_t best_distance = std::max<size_t>(2, json_name.size() / 3) + 1;
  for (const FieldInfo& f : fields) {
    size_t d = edit_distance(json_name, f.name);
    if (d < best_distance) {
      best_distance = d;
      best = f.name;
    }
  }
  return best;
}

const KindInfo::Subresource* KindInfo::subresource(std::string_view name) const {
  for (const Subresource& s : subresources) {
    if (s.name == name) return &s;
  }
  return nullptr;
}

const KindInfo& KindInfo::body_of(std::string_view name) const {
  const Subresource* s = subresource(name);
  return s && s->body ? *s->body : *this;
}

namespace {

// Group, version and name. The text belongs to a KindInfo.
using Words = std::array<std::string_view, 3>;
struct HashWords {
  size_t operator()(const Words& words) const {
    size_t out = 0;
    for (std::string_view w : words) out = out * 31 + hash_name(w);
    return out;
  }
};
using KindsByWords = std::unordered_map<Words, const KindInfo*, HashWords>;

const KindInfo* find(const KindsByWords& kinds, const Words& words) {
  auto found = kinds.find(words);
  return found == kinds.end() ? nullptr : found->second;
}

struct Index {
  std::vector<std::shared_ptr<const void>> owned;
  std::vector<const KindInfo*> all;  // by number, the storage version first
  KindsByWords by_resource;          // without version
  KindsByWords by_path, by_kind;
  std::map<std::pair<std::string_view, std::string_view>, const KindInfo*>
      removed;  // as by_resource
  std::unordered_map<uint16_t, const KindInfo*> by_number;
  std::unordered_map<std::string_view, const TypeInfo*> types;
  uint64_t changes = 0;

  Status insert(const KindInfo& k) {
    auto taken = [&](const std::string& what) {
      return Error(Code::kConflict, k.kind + " in " + k.api_version() + ": " + what);
    };
    if (!by_kind.emplace(Words{k.group, k.version, k.kind}, &k).second)
      return taken("there is such a kind");
    if (k.served() && !by_path.emplace(Words{k.group, k.version, k.resource}, &k).second)
      return taken("the resource " + k.qualified_resource() + " is another kind's");
    all.push_back(&k);
    // Of the versions of a transient kind, the first is the main one.
    bool main = k.stored || (k.transient && !find(by_resource, Words{k.group, "", k.resource}));
    if (!main && !k.resource.empty()) return {};
    removed.erase({k.group, k.resource});
    if (main && !by_resource.emplace(Words{k.group, "", k.resource}, &k).second)
      return taken("the resource " + k.qualified_resource() + " has a storage version");
    const KindInfo*& numbered = by_number[k.number];
    if (numbered) {
      Words names{numbered->group, numbered->version, numbered->kind};
      bool removed = find(by_kind, names) != numbered;
      if (!removed || numbered->group != k.group || numbered->kind != k.kind)
        return taken("the number " + std::to_string(k.number) + " is in use");
    }
    numbered = &k;
    return {};
  }

  // Takes all versions of a kind out of everything but by_number.
  void erase(uint16_t number) {
    auto drop = [](KindsByWords& kinds, const Words& words, const KindInfo* k) {
      if (find(kinds, words) == k) kinds.erase(words);
    };
    std::erase_if(all, [&](const KindInfo* k) {
      if (k->number != number) return false;
      drop(by_kind, {k->group, k->version, k->kind}, k);
      drop(by_path, {k->group, k->version, k->resource}, k);
      drop(by_resource, {k->group, "", k->resource}, k);
      return true;
    });
  }

  // Unlike insert(), it doesn't look for conflicts. The store refuses them, but a process may learn
  // that a name has passed to another kind before it learns that the first gave it up.
  void overwrite(const KindInfo& k) {
    auto set = [&](KindsByWords& kinds, const Words& words) {
      const KindInfo* other = find(kinds, words);
      if (other == nullptr || other->custom) kinds[words] = &k;
    };
    set(by_kind, {k.group, k.version, k.kind});
    if (k.served()) set(by_path, {k.group, k.version, k.resource});
    all.insert(std::ranges::upper_bound(all, order(&k), {}, order), &k);
    if (!k.stored) return;
    set(by_resource, {k.group, "", k.resource});
    by_number[k.number] = &k;
    std::erase_if(removed, [&](const auto& entry) { return *entry.second == k; });
    removed.erase({k.group, k.resource});
  }

  static std::pair<uint16_t, bool> order(const KindInfo* k) { return {k->number, !k->stored}; }
  void sort() { std::ranges::stable_sort(all, {}, order); }
};

}  // namespace

struct Registry::Tables {
  // Copies of a registry share the index until they change it.
  Index& to_change() {
    if (!exclusive) index = std::make_shared<Index>(*index);
    exclusive = true;
    ++index->changes;
    return *index;
  }

  // Returns the versions that differ from these only in generation and revision, after updating
  // both; null if there are none.
  const std::vector<KindInfo>* reuse(const KindInfo& given) {
    auto found =
        given.custom ? reusable.find({given.number, given.custom->digest}) : reusable.end();
    if (found == reusable.end()) return nullptr;
    for (const KindInfo& k : *found->second) {
      k.custom->definition_generation.set(given.custom->definition_generation.get());
      k.custom->revision.set(given.custom->revision.get());
    }
    return found->second;
  }

  // Keeps the versions for as long as the index.
  const std::vector<KindInfo>* keep(std::vector<KindInfo> versions) {
    auto kept = std::make_shared<std::vector<KindInfo>>(std::move(versions));
    index->owned.push_back(kept);
    for (KindInfo& k : *kept) {
      // Null stands for the kind itself, and so also for a copy of it.
      for (KindInfo::Subresource& s : k.subresources)
        s.body = s.group == k.group ? nullptr : find(index->by_kind, {s.group, s.version, s.kind});
      if (k.custom && k.custom->digest != 0) reusable[{k.number, k.custom->digest}] = kept.get();
    }
    return kept.get();
  }

  // By number and digest. A copy of the registry has none of them: it must not change the original.
  std::map<std::pair<uint16_t, size_t>, const std::vector<KindInfo>*> reusable;
  mutable std::shared_mutex mutex;
  std::shared_ptr<Index> index = std::make_shared<Index>();
  bool exclusive = true;
};

Registry::Registry() : tables_(std::make_unique<Tables>()) {}
Registry::~Registry() = default;

Registry::Registry(const Registry& other) : Registry() {
  std::unique_lock lock(other.tables_->mutex);
  tables_->index = other.tables_->index;
  tables_->exclusive = other.tables_->exclusive = false;
}

Status Registry::add(Schemas schemas) {
  std::unique_lock lock(tables_->mutex);
  Index next = *tables_->index;
  for (const auto& k : schemas.kinds) {
    if (Status s = next.insert(*k); !s) return s;
  }
  for (const auto& k : schemas.kinds) {
    for (KindInfo::Subresource& s : k->subresources)
      s.body = find(next.by_kind, {s.group, s.version, s.kind});
  }
  for (const auto& [name, type] : schemas.types) next.types.emplace(type->full_name, type.get());
  next.sort();
  ++next.changes;
  next.owned.push_back(std::make_shared<const Schemas>(std::move(schemas)));
  tables_->index = std::make_shared<Index>(std::move(next));
  tables_->exclusive = true;
  return {};
}

const KindInfo& Registry::put(std::vector<KindInfo> versions) {
  KUBUS_CHECK(std::ranges::count(versions, true, &KindInfo::stored) == 1);
  std::unique_lock lock(tables_->mutex);
  Index& index = tables_->to_change();
  const std::vector<KindInfo>* kept = tables_->reuse(versions.front());
  if (kept == nullptr) kept = tables_->keep(std::move(versions));
  const KindInfo& stored = *std::ranges::find(*kept, true, &KindInfo::stored);
  index.erase(stored.number);
  // After a restore the kind may have another number.
  if (const KindInfo* other = find(index.by_resource, {stored.group, "", stored.resource}))
    index.erase(other->number);
  for (const KindInfo& k : *kept) index.overwrite(k);
  return stored;
}

void Registry::remove(const KindInfo& kind) {
  std::vector<const KindInfo*> builtin;
  if (kind.custom && kind.number < kFirstCustomNumber) builtin = builtin_registry().kinds();
  std::unique_lock lock(tables_->mutex);
  Index& index = tables_->to_change();
  index.erase(kind.number);
  if (auto last = index.by_number.find(kind.number); last != index.by_number.end())
    index.removed[{last->second->group, last->second->resource}] = last->second;
  for (const KindInfo* k : builtin) {
    if (*k == kind) index.overwrite(*k);
  }
}

const KindInfo* Registry::ever_by_resource(std::string_view group,
                                           std::string_view resource) const {
  std::shared_lock lock(tables_->mutex);
  const Index& index = *tables_->index;
  if (const KindInfo* found = find(index.by_resource, {group, "", resource})) return found;
  auto removed = index.removed.find({group, resource});
  return removed == index.removed.end() ? nullptr : removed->second;
}

std::vector<const KindInfo*> Registry::removed() const {
  std::shared_lock lock(tables_->mutex);
  std::vector<const KindInfo*> out;
  for (const auto& [names, kind] : tables_->index->removed) out.push_back(kind);
  std::ranges::sort(out, {}, &KindInfo::number);
  return out;
}

const KindInfo* Registry::by_resource(std::string_view group, std::string_view resource) const {
  std::shared_lock lock(tables_->mutex);
  return find(tables_->index->by_resource, {group, "", resource});
}

const KindInfo* Registry::by_path(std::string_view group, std::string_view version,
                                  std::string_view resource) const {
  std::shared_lock lock(tables_->mutex);
  return find(tables_->index->by_path, {group, version, resource});
}

const KindInfo* Registry::by_kind(std::string_view group, std::string_view version,
                                  std::string_view kind) const {
  std::shared_lock lock(tables_->mutex);
  return find(tables_->index->by_kind, {group, version, kind});
}

const KindInfo* Registry::by_api_version(std::string_view api_version,
                                         std::string_view kind) const {
  size_t slash = api_version.find('/');
  if (slash == std::string_view::npos) return by_kind("", api_version, kind);
  return by_kind(api_version.substr(0, slash), api_version.substr(slash + 1), kind);
}

const KindInfo* Registry::by_number(uint16_t number) const {
  std::shared_lock lock(tables_->mutex);
  auto found = tables_->index->by_number.find(number);
  return found == tables_->index->by_number.end() ? nullptr : found->second;
}

const KindInfo* Registry::by_user_word(std::string_view word) const {
  std::string text = to_lower(word), group;
  bool grouped = text.find('.') != std::string::npos;
  if (grouped) {
    group = text.substr(text.find('.') + 1);
    text.resize(text.find('.'));
  }
  std::shared_lock lock(tables_->mutex);
  auto meant = [&](const KindInfo* k) {
    return k->stored && (!grouped || k->group == group) && is_called(*k, text);
  };
  const KindInfo* late = nullptr;
  for (const KindInfo* k : tables_->index->all) {
    if (!meant(k)) continue;
    if (!yields_to_custom_kinds(*k)) return k;
    late = k;
  }
  if (late != nullptr) return late;
  for (const auto& [names, k] : tables_->index->removed) {
    if (meant(k)) return k;
  }
  return nullptr;
}

const TypeInfo* Registry::type(std::string_view full_name) const {
  std::shared_lock lock(tables_->mutex);
  auto found = tables_->index->types.find(full_name);
  return found == tables_->index->types.end() ? nullptr : found->second;
}

const KindInfo& Registry::storage_version(const KindInfo& kind) const {
  const KindInfo* found = kind.stored ? nullptr : by_number(kind.number);
  return found ? *found : kind;
}

std::vector<const KindInfo*> Registry::kinds() const {
  std::shared_lock lock(tables_->mutex);
  return tables_->index->all;
}

uint64_t Registry::changes() const {
  std::shared_lock lock(tables_->mutex);
  return tables_->index->changes;
}

const Registry& builtin_registry() {
  static const Registry registry = [] {
    Registry out;
    KUBUS_CHECK(out.add(
        read_schemas({kubus_reflection_begin,
                      static_cast<size_t>(kubus_reflection_end - kubus_reflection_begin)})));
    return out;
  }();
  return registry;
}

const KindInfo& builtin_kind(std::string_view group, std::string_view name) {
  const KindInfo* found = builtin_registry().by_resource(group, name);
  if (!found) {
    for (const KindInfo* k : builtin_registry().kinds()) {
      bool main_or_body = k->stored || k->transient || !k->served();
      if (!found && main_or_body && k->kind == name && k->group == group) found = k;
    }
  }
  KUBUS_CHECK(found);
  return *found;
}

const TypeInfo& builtin_type(std::string_view full_name) {
  const TypeInfo* found = builtin_registry().type(full_name);
  KUBUS_CHECK(found);
  return *found;
}

}  // namespace kubus::schema
