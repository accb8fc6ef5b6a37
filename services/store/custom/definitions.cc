#include "services/store/custom/definitions.h"

#include <fmt/format.h>

#include <atomic>
#include <mutex>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/schema/custom_info.h"
#include "schemas/lib/structural/structural.h"
#include "services/store/errors/errors.h"
#include "services/store/operation/side_work.h"

namespace kubus::store {

// Shared with the jobs of all requests that wait for it.
struct Definitions::Compiled {
  void compile() {
    std::call_once(once, [this] {
      json::value spec = codec::part_to_value(definition_kind(), definition, "spec");
      definition = Buffer();
      for (const json::value& v : array_in(spec, "versions")) {
        if (text_in(v, "name") != version) continue;
        schema = structural::Schema::compile(v);
        schema->prepare();
      }
      ready = true;
    });
  }

  std::string version;
  Buffer definition;
  std::once_flag once;
  std::atomic<bool> ready = false;
  std::shared_ptr<const structural::Schema> schema;  // null: the definition lacks the version
};

const schema::KindInfo& definition_kind() {
  static const schema::KindInfo& kind =
      schema::builtin_kind("apiextensions.k8s.io", "customresourcedefinitions");
  return kind;
}

Step Definitions::schema_of(const Scope& s, const schema::KindInfo& version,
                            std::shared_ptr<const structural::Schema>* schema) {
  Entry& entry = by_number_[version.number];
  bool current = entry.uid == version.custom->definition_uid &&
                 entry.generation == version.custom->definition_generation.get();
  // The definition is newer than the registry's kind while its change is being committed.
  if (!current || !entry.versions.contains(version.version)) {
    Stored stored = s.find(definition_kind(), "", version.qualified_resource());
    if (!stored) return no_such_resource(version.group, version.resource);
    Object definition = stored.object(definition_kind());
    if (entry.uid != definition.uid() || entry.generation != definition.generation())
      entry = {std::string(definition.uid()), definition.generation(), {}};
    if (auto& added = entry.versions[version.version]; !added) {
      added = std::make_shared<Compiled>();
      added->version = version.version;
      added->definition.assign(definition.bytes().begin(), definition.bytes().end());
    }
  }
  const std::shared_ptr<Compiled>& cached = entry.versions.at(version.version);
  const Compiled* compiled = cached.get();
  if (!compiled->ready) {
    // A request that also changes the definition drops the entry in each of its runs.
    std::string key = fmt::format("schema {} {} {}", entry.uid, entry.generation, version.version);
    compiled = s.env.side->find<Compiled>(key);
    if (compiled == nullptr) {
      return s.env.side->defer(version.qualified_resource(), std::move(key), [cached] {
        cached->compile();
        return cached;
      });
    }
  }
  if (!compiled->schema) return no_such_resource(version.api_version(), version.resource);
  *schema = compiled->schema;
  return {};
}

}  // namespace kubus::store
