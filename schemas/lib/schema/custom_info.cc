#include "schemas/lib/schema/custom_info.h"

#include <map>
#include <mutex>
#include <shared_mutex>
#include <tuple>

#include "schemas/lib/base/strings.h"

namespace kubus::schema {

KindInfo custom_kind(uint16_t number, std::string_view group, std::string_view version,
                     std::string_view resource, std::string_view kind, bool namespaced) {
  static const TypeInfo& generic = builtin_type("kubus.custom.v1.CustomObject");
  static const auto nothing_more = std::make_shared<const CustomInfo>();
  KindInfo out;
  out.group = group;
  out.version = version;
  out.kind = kind;
  out.resource = resource;
  out.singular = to_lower(out.kind);
  out.verbs = {"delete", "deletecollection", "get", "list", "patch", "create", "update", "watch"};
  out.namespaced = namespaced;
  out.number = number;
  out.type = &generic;
  const KindInfo* builtin = builtin_registry().by_number(number);
  out.table = builtin != nullptr && builtin->type->body != 0 ? builtin->type : &generic;
  out.custom = nothing_more;
  return out;
}

const KindInfo& sketched_kind(uint16_t number, std::string_view group, std::string_view version,
                              std::string_view resource, std::string_view kind, bool namespaced) {
  using Names = std::tuple<uint16_t, std::string, std::string, std::string, std::string, bool>;
  static std::shared_mutex mutex;
  static auto& sketches = *new std::map<Names, KindInfo>();  // other threads may outlast exit()
  Names names(number, group, version, resource, kind, namespaced);
  {
    std::shared_lock lock(mutex);
    if (auto at = sketches.find(names); at != sketches.end()) return at->second;
  }
  std::unique_lock lock(mutex);
  auto [at, added] = sketches.try_emplace(std::move(names));
  if (added) at->second = custom_kind(number, group, version, resource, kind, namespaced);
  return at->second;
}

}  // namespace kubus::schema
