#include "services/store/operation/lookup_cache.h"

namespace kubus::store {
namespace {

constexpr size_t kMaxNames = 1024;  // of objects or namespaces, per kind

// Copies the object, because a payload of the state would pin a snapshot of its tables.
Object copy_of(const Stored& stored, const schema::KindInfo& kind) {
  return Object::trusted(kind, Payload::copy_of(stored.bytes.view()));
}

std::optional<Object> read(const View& view, const ObjectKey& key) {
  Stored found = view.find(key);
  return found ? std::optional(copy_of(found, *key.kind)) : std::nullopt;
}

std::vector<Object> read_all(const View& view, const schema::KindInfo& kind,
                             std::optional<std::string> ns = {}) {
  ListPage page;
  std::vector<Object> out;
  ListQuery query{
      .kind = &kind, .ns = std::move(ns), .limit = 0, .max_bytes = SIZE_MAX, .max_work = SIZE_MAX};
  if (!view.list(query, &page)) return out;
  for (const Stored& s : page.items) out.push_back(copy_of(s, kind));
  return out;
}

}  // namespace

std::optional<Object> LookupCache::get(const View& view, const ObjectKey& key) {
  if (moving_.contains(key.kind->number)) return read(view, key);
  auto& names = kinds_[key.kind->number].by_name;
  auto at = names.find({key.ns, key.name});
  if (at != names.end()) return at->second;
  if (names.size() >= kMaxNames) names.clear();
  return names[{key.ns, key.name}] = read(view, key);
}

std::vector<Object> LookupCache::all(const View& view, const schema::KindInfo& kind) {
  if (moving_.contains(kind.number)) return read_all(view, kind);
  auto& kept = kinds_[kind.number].all;
  if (!kept) kept = read_all(view, kind);
  return *kept;
}

std::vector<Object> LookupCache::in(const View& view, const schema::KindInfo& kind,
                                    std::string_view ns) {
  if (moving_.contains(kind.number)) return read_all(view, kind, std::string(ns));
  auto& namespaces = kinds_[kind.number].by_namespace;
  auto at = namespaces.find(ns);
  if (at != namespaces.end()) return at->second;
  if (namespaces.size() >= kMaxNames) namespaces.clear();
  return namespaces[std::string(ns)] = read_all(view, kind, std::string(ns));
}

void LookupCache::on_write(const schema::KindInfo& kind) {
  kinds_.erase(kind.number);
  moving_.insert(kind.number);
}

void LookupCache::clear() {
  kinds_.clear();
  moving_.clear();
}

}  // namespace kubus::store
