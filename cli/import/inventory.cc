#include "cli/import/inventory.h"

#include <fmt/format.h>

#include <boost/json.hpp>

#include "schemas/lib/codec/codec.h"
#include "schemas/lib/schema/custom_info.h"
#include "schemas/lib/versions/convert.h"

namespace kubus::cli::moving {
namespace {

// By apiVersion and kind.
using Definitions = std::map<std::pair<std::string, std::string>, const schema::KindInfo*>;

Definitions definitions_in(const std::vector<json::value>& documents) {
  Definitions out;
  uint16_t next_number = UINT16_MAX;  // requests name no number
  for (const json::value& document : documents) {
    if (text_in(document, "kind") != "CustomResourceDefinition") continue;
    const json::value& spec = value_in(document, "spec");
    const json::value& names = value_in(spec, "names");
    std::string_view group = text_in(spec, "group"), plural = text_in(names, "plural");
    // With a slash, its objects would pass for those of another kind.
    if (group.empty() || plural.find('/') != std::string_view::npos ||
        next_number == schema::kFirstCustomNumber)
      continue;
    const schema::KindInfo* builtin = schema::builtin_registry().by_resource(group, plural);
    uint16_t number = builtin != nullptr ? builtin->number : next_number--;
    for (const json::value& version : array_in(spec, "versions")) {
      const schema::KindInfo& kind =
          schema::sketched_kind(number, group, text_in(version, "name"), plural,
                                text_in(names, "kind"), text_in(spec, "scope") == "Namespaced");
      out[{kind.api_version(), kind.kind}] = &kind;
    }
  }
  return out;
}

void decode_into(json::value document, const schema::KindInfo* kind, const schema::Registry& kinds,
                 Inventory* out) {
  if (!kind->stored && !kind->custom) {
    const schema::KindInfo& stored = kinds.storage_version(*kind);
    versions::convert(&document.as_object(), *kind, stored);
    kind = &stored;
    document.as_object()["apiVersion"] = kind->api_version();
  }
  json::object& meta = make_path(&document, {"metadata"});
  if (!kind->namespaced) meta.erase("namespace");
  if (kind->namespaced && text_in(meta, "namespace").empty()) meta["namespace"] = "default";
  ObjectKey key{kind, string_in(meta, "namespace"), string_in(meta, "name")};
  meta.erase("resourceVersion");  // only Kubus promises a number
  std::vector<codec::Problem> problems;
  auto bytes = codec::from_value(*kind, document, &problems);
  if (!bytes) {
    out->refused[key.str()] = bytes.error().message;
    return;
  }
  auto object = Object::from(*kind, Payload(*std::move(bytes)));
  if (!object || key.name.empty()) {
    out->refused[key.str()] = "it is malformed, or has no name";
    return;
  }
  for (const codec::Problem& problem : problems) {
    if (!problem.field.starts_with("status."))
      out->dropped_fields[key.str()].push_back(problem.field);
  }
  out->add(*std::move(object));
}

}  // namespace

Item::Item(Object from)
    : object(std::move(from)), value(codec::to_value(object.kind(), object.bytes())) {}

void Inventory::add(Object object) {
  std::string name = object.key().str();
  items.insert_or_assign(name, Item(std::move(object)));
}

const Item* Inventory::find(const std::string& name) const {
  auto found = items.find(name);
  return found == items.end() ? nullptr : &found->second;
}

const Item* Inventory::claim(std::string_view ns, std::string_view name) const {
  return find(fmt::format("persistentvolumeclaims/{}/{}", ns, name));
}

const Item* Inventory::volume_of(const Item& claim) const {
  return find("persistentvolumes/" + string_in(claim.spec(), "volumeName"));
}

std::vector<const Item*> Inventory::starting_with(const std::string& prefix) const {
  std::vector<const Item*> out;
  for (auto at = items.lower_bound(prefix); at != items.end() && at->first.starts_with(prefix);
       ++at)
    out.push_back(&at->second);
  return out;
}

std::string Inventory::identity() const {
  const Item* ns = find("namespaces/kube-system");
  return std::string(ns != nullptr ? ns->object.uid() : "");
}

Inventory inventory_of(std::vector<json::value> documents, const schema::Registry& kinds) {
  Inventory out;
  Definitions defined = definitions_in(documents);
  for (json::value& document : documents) {
    std::string version = string_in(document, "apiVersion"), name = string_in(document, "kind");
    auto own = defined.find({version, name});
    const auto* kind = own != defined.end() ? own->second : kinds.by_api_version(version, name);
    if (kind != nullptr && name != "Node" && portable::describes_cluster(*kind)) continue;
    if (kind != nullptr && kind->served() && !kind->transient) {
      decode_into(std::move(document), kind, kinds, &out);
    } else {
      out.refused[fmt::format("{} of {}", name, version)] =
          "Kubus doesn't have this kind, and the old cluster's objects include no definition of it";
    }
  }
  return out;
}

const json::value& at_path(const json::value& in, std::string_view path) {
  static const json::value kNone;
  boost::system::error_code error;
  const json::value* found = in.find_pointer(path, error);
  return found != nullptr ? *found : kNone;
}

json::object& make_path(json::value* in, std::initializer_list<std::string_view> path) {
  json::object* at = in->is_object() ? &in->get_object() : &in->emplace_object();
  for (std::string_view key : path) at = &make_object(*at, key);
  return *at;
}

}  // namespace kubus::cli::moving
