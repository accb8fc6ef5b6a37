#include "services/gateway/custom/definitions.h"

#include <utility>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"

namespace kubus::gateway {

void Definitions::read(const schema::KindInfo& kind,
                       const std::function<void(Result<Object>)>& done) {
  const schema::KindInfo& definitions =
      schema::builtin_kind("apiextensions.k8s.io", "customresourcedefinitions");
  client_.get({&definitions, "", kind.qualified_resource()}, [done](Result<Object> found) {
    if (!found && found.error().code == Code::kNotFound) return done(Object());
    done(std::move(found));
  });
}

void Definitions::schemas(const schema::KindInfo& kind, OnSchemas done) {
  std::shared_ptr<Entry>& slot = entries_[kind.number];
  if (!slot) slot = std::make_shared<Entry>();
  if (slot->schemas) return done(slot->schemas);
  slot->waiting.push_back(std::move(done));
  if (slot->waiting.size() > 1) return;
  read(kind, [this, entry = slot](const Result<Object>& definition) {
    if (definition) return compile(entry, *definition);
    for (const OnSchemas& waiter : std::exchange(entry->waiting, {})) waiter(definition.error());
  });
}

void Definitions::compile(const std::shared_ptr<Entry>& entry, const Object& definition) {
  auto compiled = std::make_shared<Schemas>();
  auto job = [compiled, definition] {
    if (!definition) return;
    boost::json::value spec = codec::part_to_value(definition.kind(), definition.bytes(), "spec");
    for (const boost::json::value& version : array_in(spec, "versions")) {
      std::string name = string_in(spec, "group").append("/").append(text_in(version, "name"));
      compiled->by_version[name] = structural::Schema::compile(version);
    }
    compiled->conversion_webhook =
        value_in(object_in(object_in(spec, "conversion"), "webhook"), "clientConfig");
  };
  ports_.workers.run("schemas", job, [entry, compiled] {
    entry->schemas = compiled;
    for (const OnSchemas& waiter : std::exchange(entry->waiting, {})) waiter(entry->schemas);
  });
}

}  // namespace kubus::gateway
