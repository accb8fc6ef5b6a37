#include "schemas/lib/schema/registry.h"

#include <algorithm>
#include <array>
#include <mutex>
#include <shared_mutex>

#include "schemas/lib/base/check.h"
#include "schemas/lib/base/nearest.h"
#include "schemas/lib/base/strings.h"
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

}  // namespace

const FieldInfo* TypeInfo::find(std::string_view json_name) const {
  auto found = by_name.find(json_name);
  return found == by_name.end() ? nullptr : &fields[found->second];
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
    for (std::string_view w : words) out = out * 31 + std::hash<std::string_view>()(w);
    return out;
  }
};
using KindsByWords = std::unordered_map<Words, const KindInfo*, HashWords>;

const KindInfo* find(const KindsByWords& kinds, const Words& words) {
  auto found = kinds.find(words);
  return found == kinds.end() ? nullptr : found->second;
}

struct Index {
  std::vector<std::shared_ptr<const Schemas>> owned;
  std::vector<const KindInfo*> all;  // by number, the storage version first
  KindsByWords by_resource;          // without version
  KindsByWords by_path, by_kind;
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
    bool main = k.stored || k.transient;
    if (!main && k.served()) return {};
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

  void sort() {
    auto order = [](const KindInfo* k) { return std::pair(k->number, !k->stored); };
    std::stable_sort(all.begin(), all.end(),
                     [&](const KindInfo* a, const KindInfo* b) { return order(a) < order(b); });
  }
};

}  // namespace

struct Registry::Tables {
  mutable std::shared_mutex mutex;
  Index index;
};

Registry::Registry() : tables_(std::make_unique<Tables>()) {}
Registry::~Registry() = default;

Registry::Registry(const Registry& other) : Registry() {
  std::shared_lock lock(other.tables_->mutex);
  tables_->index = other.tables_->index;
}

Status Registry::add(Schemas schemas) {
  std::unique_lock lock(tables_->mutex);
  Index next = tables_->index;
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
  tables_->index = std::move(next);
  return {};
}

void Registry::remove(const KindInfo& kind) {
  std::unique_lock lock(tables_->mutex);
  Index& index = tables_->index;
  ++index.changes;
  std::erase_if(index.all, [&](const KindInfo* k) {
    if (k->number != kind.number) return false;
    index.by_kind.erase({k->group, k->version, k->kind});
    index.by_path.erase({k->group, k->version, k->resource});
    if (k->stored || k->transient) index.by_resource.erase({k->group, "", k->resource});
    return true;
  });
}

const KindInfo* Registry::by_resource(std::string_view group, std::string_view resource) const {
  std::shared_lock lock(tables_->mutex);
  return find(tables_->index.by_resource, {group, "", resource});
}

const KindInfo* Registry::by_path(std::string_view group, std::string_view version,
                                  std::string_view resource) const {
  std::shared_lock lock(tables_->mutex);
  return find(tables_->index.by_path, {group, version, resource});
}

const KindInfo* Registry::by_kind(std::string_view group, std::string_view version,
                                  std::string_view kind) const {
  std::shared_lock lock(tables_->mutex);
  return find(tables_->index.by_kind, {group, version, kind});
}

const KindInfo* Registry::by_api_version(std::string_view api_version,
                                         std::string_view kind) const {
  size_t slash = api_version.find('/');
  if (slash == std::string_view::npos) return by_kind("", api_version, kind);
  return by_kind(api_version.substr(0, slash), api_version.substr(slash + 1), kind);
}

const KindInfo* Registry::by_number(uint16_t number) const {
  std::shared_lock lock(tables_->mutex);
  auto found = tables_->index.by_number.find(number);
  return found == tables_->index.by_number.end() ? nullptr : found->second;
}

const KindInfo* Registry::by_user_word(std::string_view word) const {
  std::string text = to_lower(word), group;
  bool grouped = text.find('.') != std::string::npos;
  if (grouped) {
    group = text.substr(text.find('.') + 1);
    text.resize(text.find('.'));
  }
  std::shared_lock lock(tables_->mutex);
  for (const KindInfo* k : tables_->index.all) {
    if (k->stored && is_called(*k, text) && (!grouped || k->group == group)) return k;
  }
  return nullptr;
}

const TypeInfo* Registry::type(std::string_view full_name) const {
  std::shared_lock lock(tables_->mutex);
  auto found = tables_->index.types.find(full_name);
  return found == tables_->index.types.end() ? nullptr : found->second;
}

const KindInfo& Registry::storage_version(const KindInfo& kind) const {
  const KindInfo* found = kind.stored ? nullptr : by_number(kind.number);
  return found ? *found : kind;
}

std::vector<const KindInfo*> Registry::kinds() const {
  std::shared_lock lock(tables_->mutex);
  return tables_->index.all;
}

uint64_t Registry::changes() const {
  std::shared_lock lock(tables_->mutex);
  return tables_->index.changes;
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
