#include "services/store/operation/open_kinds.h"

#include <algorithm>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/custom_kind.h"

namespace kubus::store {

bool is_on_definition(const wire::Operation& op) {
  return text_of(op.resource()) == "customresourcedefinitions" &&
         text_of(op.group()) == "apiextensions.k8s.io";
}

bool may_define_own_kinds(const wire::Request& request) {
  const auto& all = *request.operations();
  return request.atomic() && all.size() > 1 &&
         std::any_of(all.begin(), all.end() - 1,
                     [](const wire::Operation* op) { return is_on_definition(*op); });
}

const schema::Registry& kinds_defined_by(Environment& env, const View& view,
                                         std::string_view definition) {
  const schema::Registry& committed = env.ports.kinds;
  size_t dot = definition.find('.');
  if (dot == std::string_view::npos || definition.size() > kMaxName) return committed;
  Stored entry = view.find(custom_kinds(), "", definition);
  if (!entry) return committed;
  const schema::KindInfo* known =
      committed.ever_by_resource(definition.substr(dot + 1), definition.substr(0, dot));
  if (known != nullptr && known->custom && known->custom->revision.get() == entry.revision)
    return committed;
  // A registry never frees a kind. Without the uid, repeated dry runs of a definition share one.
  json::value value = codec::to_value(custom_kinds(), entry.bytes.view());
  make_object(value.get_object(), "spec").erase("definitionUid");
  Result<Buffer> bytes = codec::from_value(custom_kinds(), value, nullptr);
  KUBUS_CHECK(bytes.ok());
  auto versions = versions_of(Object::trusted(custom_kinds(), Payload(*std::move(bytes))));
  KUBUS_CHECK(versions.ok());
  if (versions->front().custom->gone) return committed;  // a built-in kind may have returned
  if (!env.open_kinds)
    env.open_kinds = std::make_shared<schema::Registry>(schema::builtin_registry());
  env.open_kinds->put(*std::move(versions));
  return *env.open_kinds;
}

bool is_uncommitted(const schema::KindInfo& kind) {
  return kind.custom && kind.custom->digest != 0 && kind.custom->definition_uid.empty();
}

const schema::Registry& registry_of(const Scope& s, const schema::KindInfo& kind) {
  return s.env.open_kinds && is_uncommitted(kind) ? *s.env.open_kinds : s.env.ports.kinds;
}

}  // namespace kubus::store
