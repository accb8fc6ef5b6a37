#include "schemas/lib/custom_kind.h"

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "schemas/custom/v1/custom_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/schema/late_kinds.h"

namespace kubus {
namespace {

using custom::v1::CustomKindSpec;
using custom::v1::CustomVersion;
using schema::CustomInfo;
using schema::KindInfo;

size_t digest_of_kind(const Object& custom_kind) {
  boost::json::value spec = codec::part_to_value(custom_kinds(), custom_kind.bytes(), "spec");
  spec.as_object().erase("definitionGeneration");
  return std::hash<std::string>()(boost::json::serialize(spec));
}

CustomInfo info_of(const CustomKindSpec& spec, const CustomVersion& version, Revision revision,
                   size_t digest) {
  CustomInfo out;
  out.digest = digest;
  out.list_kind = text_of(spec.list_kind());
  out.definition_uid = text_of(spec.definition_uid());
  out.definition_generation.set(spec.definition_generation().value_or(0));
  out.revision.set(revision);
  out.terminating = spec.terminating().value_or(false);
  out.gone = !spec.served().value_or(false);
  out.deprecated = version.deprecated().value_or(false);
  out.deprecation_warning = text_of(version.deprecation_warning());
  if (const auto* scale = version.scale()) {
    out.scale = {std::string(text_of(scale->spec_replicas_path())),
                 std::string(text_of(scale->status_replicas_path())),
                 std::string(text_of(scale->label_selector_path()))};
  }
  if (spec.conversion() != nullptr)
    out.conversion = CustomInfo::Webhook{strings_of(spec.conversion()->review_versions())};
  return out;
}

std::vector<schema::Column> columns_of(const CustomVersion& version) {
  std::vector<schema::Column> out = {{.name = "Name", .format = "name", .path = ".metadata.name"}};
  for (const auto* column : Elements(version.columns())) {
    out.push_back({.name = std::string(text_of(column->name())),
                   .type = std::string(text_of(column->type())),
                   .format = std::string(text_of(column->format())),
                   .priority = column->priority().value_or(0),
                   .path = std::string(text_of(column->json_path())),
                   .description = std::string(text_of(column->description()))});
  }
  if (out.size() == 1)
    out.push_back({.name = "Age", .type = "date", .path = ".metadata.creationTimestamp"});
  return out;
}

KindInfo version_of(const CustomKindSpec& spec, const CustomVersion& version, Revision revision,
                    size_t digest) {
  KindInfo out = schema::custom_kind(static_cast<uint16_t>(*spec.number()), text_of(spec.group()),
                                     text_of(version.name()), text_of(spec.plural()),
                                     text_of(spec.kind()), spec.namespaced().value_or(false));
  if (spec.singular() != nullptr) out.singular = text_of(spec.singular());
  out.short_names = strings_of(spec.short_names());
  out.categories = strings_of(spec.categories());
  out.stored = version.storage().value_or(false);
  out.hidden = !version.served().value_or(false);
  out.has_status = version.status().value_or(false);
  const std::vector<std::string> verbs = {"get", "patch", "update"};
  if (out.has_status)
    out.subresources.push_back({"status", out.group, out.version, out.kind, verbs});
  if (version.scale() != nullptr)
    out.subresources.push_back({"scale", "autoscaling", "v1", "Scale", verbs});
  for (const std::string& path : strings_of(version.selectable_fields()))
    out.selectable.push_back(path.starts_with('.') ? path.substr(1) : path);
  out.columns = columns_of(version);
  out.custom = std::make_shared<const CustomInfo>(info_of(spec, version, revision, digest));
  return out;
}

// A definition can take over a built-in kind whose table has a body. It keeps its own number if it
// is older than the built-in kind.
bool has_valid_number(const CustomKindSpec& spec) {
  int number = spec.number().value_or(0);
  const KindInfo* builtin =
      schema::builtin_registry().by_resource(text_of(spec.group()), text_of(spec.plural()));
  if (builtin != nullptr && builtin->number == number) return builtin->type->body != 0;
  if (builtin != nullptr && !schema::yields_to_custom_kinds(*builtin)) return false;
  return number >= schema::kFirstCustomNumber && number <= UINT16_MAX;
}

}  // namespace

const KindInfo& custom_kinds() {
  static const KindInfo& kind = schema::builtin_kind("kubus.io", "customkinds");
  return kind;
}

Result<std::vector<KindInfo>> versions_of(const Object& custom_kind) {
  auto invalid = [&](std::string_view what) {
    std::string text = custom_kind.key().str();
    return Error(Code::kInvalid, text.append(": ").append(what));
  };
  const CustomKindSpec* spec = custom_kind.as<custom::v1::CustomKind>()->spec();
  if (spec == nullptr || text_of(spec->group()).empty() || text_of(spec->plural()).empty() ||
      text_of(spec->kind()).empty())
    return invalid("group, plural and kind are required");
  if (!has_valid_number(*spec)) return invalid("a custom kind can't have this number");
  std::vector<KindInfo> out;
  size_t digest = digest_of_kind(custom_kind);
  for (const CustomVersion* version : Elements(spec->versions()))
    out.push_back(version_of(*spec, *version, custom_kind.revision(), digest));
  if (std::ranges::count(out, true, &KindInfo::stored) != 1)
    return invalid("exactly one version must be the storage version");
  return out;
}

Status learn_kind(schema::Registry& registry, const Object& custom_kind) {
  auto versions = versions_of(custom_kind);
  if (!versions) return versions.error();
  const KindInfo& first = versions->front();
  const KindInfo* known = registry.by_number(first.number);
  if (known != nullptr && known->custom && custom_kind.revision() &&
      known->custom->revision.get() == custom_kind.revision())
    return {};
  bool gone = first.custom->gone;
  const KindInfo& kind = registry.put(*std::move(versions));
  if (gone) registry.remove(kind);
  return {};
}

const KindInfo* kind_of_owner(const schema::Registry& kinds, std::string_view api_version,
                              std::string_view kind) {
  if (const KindInfo* named = kinds.by_api_version(api_version, kind))
    return &kinds.storage_version(*named);
  std::string_view group = api_version.substr(0, api_version.find('/'));
  for (const auto& all : {kinds.kinds(), kinds.removed()}) {
    for (const KindInfo* k : all) {
      if (k->custom && k->stored && k->kind == kind && k->group == group) return k;
    }
  }
  return nullptr;
}

}  // namespace kubus
