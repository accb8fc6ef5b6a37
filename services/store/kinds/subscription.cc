// Subscription: its filters and its target. The executor records the writer
// (services/store/subscriptions).
#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/field_path.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/nearest.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/schema/late_kinds.h"
#include "services/common/kinds/subscriptions/filter.h"
#include "services/common/kinds/targets/spec.h"
#include "services/store/kinds/checked.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

// Whether only the cluster's registry can tell what spec.kinds names.
bool names_custom_kinds(const json::object& spec) {
  return std::ranges::any_of(array_in(spec, "kinds"), [](const json::value& word) {
    const KindInfo* kind = schema::builtin_registry().by_user_word(text_of(word));
    return word != "*" &&
           (kind == nullptr || kind->type->body != 0 || schema::yields_to_custom_kinds(*kind));
  });
}

// Returns what is wrong with a path for objects of an OpenAPI schema, or "".
std::string check_schema_path(const json::value& root, std::string_view path) {
  const json::value* node = &root;
  for (std::string_view rest = path; !rest.empty();) {
    if (flag_in(*node, "x-kubernetes-preserve-unknown-fields") ||
        flag_in(*node, "x-kubernetes-embedded-resource") ||
        !value_in(*node, "additionalProperties").is_null())
      return "";
    if (text_in(*node, "type") == "array") {
      node = &value_in(*node, "items");
      field_path::skip_item(&rest);
      continue;
    }
    if (rest.starts_with('[')) return "";  // a name with dots or slashes
    field_path::take_dot(&rest);
    std::string_view name = field_path::take_name(&rest);
    const json::object& properties = object_in(*node, "properties");
    node = properties.if_contains(name);
    if (node != nullptr) continue;
    std::vector<std::string> known;
    for (const auto& property : properties) known.emplace_back(property.key());
    return fmt::format(R"(there is no field "{}" in "{}"{})", name, path,
                       did_you_mean(nearest_word(std::string(name), known)));
  }
  return "";
}

// The filter knows only the metadata of custom kinds. A path must be in a version of one of them.
void check_custom_paths(const Context& ctx, const subscriptions::Filter& filter,
                        FieldErrors* errors) {
  constexpr size_t kMaxRead = 4;  // a definition may have a megabyte
  const auto& kinds = filter.events.kinds;
  if (kinds.size() > kMaxRead || (filter.events.changed.empty() && filter.where.empty())) return;
  const KindInfo& definitions =
      schema::builtin_kind("apiextensions.k8s.io", "customresourcedefinitions");
  kit::EventFilter builtin;
  json::array schemas;
  for (const KindInfo* kind : kinds) {
    if (!kind->custom) builtin.kinds.push_back(kind);
    if (!kind->custom) continue;
    auto definition = ctx.lookup.get({&definitions, "", kind->qualified_resource()});
    if (!definition) return;
    json::value spec = codec::part_to_value(definitions, definition->bytes(), "spec");
    for (const json::value& version : array_in(spec, "versions"))
      schemas.push_back(value_in(value_in(version, "schema"), "openAPIV3Schema"));
  }
  auto check = [&](const char* list, size_t index, const std::string& path) {
    builtin.changed = {path};
    if (path.starts_with("metadata") || (!builtin.kinds.empty() && builtin.check_paths(ctx.kinds)))
      return;
    std::string wrong;
    for (const json::value& schema : schemas) {
      wrong = check_schema_path(schema, path);
      if (wrong.empty()) return;
    }
    errors->invalid(fmt::format("spec.{}[{}]", list, index), json::value(path), wrong);
  };
  for (size_t i = 0; i < filter.events.changed.size(); ++i)
    check("changed", i, filter.events.changed[i]);
  for (size_t i = 0; i < filter.where.size(); ++i) check("where", i, filter.where[i].path);
}

// Custom kinds are unknown here, and are left out.
subscriptions::Filter builtin_filter(const json::object& spec) {
  FieldErrors ignored;
  return subscriptions::parse_filter(spec, "", schema::builtin_registry(), &ignored);
}

class Subscription final : public KindBehaviour {
 public:
  bool has_generation() const override { return true; }

  // Not a default of the schema, because existing Subscriptions keep their messages.
  void prepare_create(Context&, json::object& object) const override {
    const json::object& spec = object_in(object, "spec");
    auto type = targets::type_named(text_in(object_in(spec, "target"), "type"));
    if (type && is_chat(*type) && builtin_filter(spec).has_whole_problems())
      make_object(object, "spec").emplace("group", true);
  }
  void prepare_update(Context&, const json::object& before, json::object& after) const override {
    if (!object_in(after, "spec").contains("group") && flag_in(object_in(before, "spec"), "group"))
      make_object(after, "spec")["group"] = true;
  }

  void prepare_status(Context&, const json::object& before, json::object& after) const override {
    carry(object_in(before, "status"), make_object(after, "status"), "writer");
  }

  Status approve(Context& ctx, const json::object* before,
                 const json::object& object) const override {
    const json::object& spec = object_in(object, "spec");
    // A definition that changes later must not keep anybody from removing a label or finalizer.
    if (!names_custom_kinds(spec) || (before && object_in(*before, "spec") == spec)) return {};
    FieldErrors errors;
    auto filter = subscriptions::parse_filter(spec, "", ctx.kinds, &errors);
    if (errors.empty()) check_custom_paths(ctx, filter, &errors);
    if (errors.empty()) return {};
    return errors.error("Subscription", text_in(object_in(object, "metadata"), "name"));
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    const Checked spec(object_in(object, "spec"), "spec", errors);
    if (!names_custom_kinds(spec.value()))
      subscriptions::parse_filter(spec.value(), "", schema::builtin_registry(), errors);
    if (before && !spec.text("since").empty() &&
        spec.text("since") != text_in(object_in(*before, "spec"), "since"))
      errors->forbidden("spec.since",
                        "only a new Subscription can start in the past; delete this one first");
    const Checked target = spec.at("target");
    // So its writer needs the right to see the cluster's health.
    if (target.text("type") == "Heartbeat" &&
        std::ranges::count(array_in(spec.value(), "kinds"), json::value("clusterproblems")) == 0)
      errors->forbidden("spec.kinds", "a heartbeat needs the kind clusterproblems");
    if (!target.text("secretName").empty())
      target.match("secretName", validation::check_dns1123_subdomain);
    // The schema reports a missing type.
    if (!target.has("type")) return;
    auto parsed = targets::parse(target.value());
    if (parsed) return;
    for (Cause cause : parsed.error().causes) {
      cause.field = target.path(cause.field);
      errors->add(std::move(cause));
    }
  }
};

}  // namespace

KUBUS_KIND("kubus.io", Subscription, Subscription);

}  // namespace kubus::store::kinds
