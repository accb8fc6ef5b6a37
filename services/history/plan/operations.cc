#include "services/history/plan/operations.h"

#include <fmt/format.h>

#include <boost/json.hpp>

#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/schema/custom_info.h"
#include "schemas/lib/versions/convert.h"

namespace kubus::plan {
namespace {

// As that of `kubus apply`.
constexpr const char* kUsualManager = "kubus";

// Returns the body in the storage version, and with the names that only the operation has.
boost::json::value stored_body(const Operation& op, const schema::KindInfo& kind,
                               const schema::KindInfo& storage) {
  boost::json::value body = op.body;
  boost::json::object* object = body.if_object();
  if (object == nullptr || op.verb == Operation::Verb::kPatch) return body;
  if (!op.name.empty()) make_object(*object, "metadata")["name"] = op.name;
  if (!op.subresource.empty()) return body;
  if (storage.api_version() != kind.api_version()) versions::convert(object, kind, storage);
  (*object)["apiVersion"] = storage.api_version();
  (*object)["kind"] = storage.kind;
  return body;
}

Result<wire::RequestT> request_of_one(const Operation& op, const schema::KindInfo& kind,
                                      const schema::Registry& kinds) {
  using enum Operation::Verb;
  // By Operation::PatchType.
  constexpr wire::PatchType kPatchTypes[] = {wire::PatchType::Merge, wire::PatchType::Strategic,
                                             wire::PatchType::Json};
  // The store converts custom objects itself.
  const schema::KindInfo& storage = kind.custom ? kind : kinds.storage_version(kind);
  if (op.verb == kPatch && storage.api_version() != kind.api_version()) {
    return Error(Code::kBadRequest, fmt::format("a plan can patch a {} only in the version {}",
                                                kind.kind, storage.api_version()));
  }
  if (kind.namespaced && op.ns.empty())
    return Error(Code::kBadRequest, fmt::format("a {} needs a namespace", kind.kind));
  ObjectKey key{&storage, kind.namespaced ? op.ns : "", op.name};
  kit::WriteOptions options;
  options.field_manager = op.field_manager.empty() ? kUsualManager : op.field_manager;
  options.subresource = op.subresource;
  if (op.verb == kCreate)
    return kit::create_request(storage, key.ns, stored_body(op, kind, storage), options);
  if (op.verb == kDelete) {
    options.return_object = false;
    wire::RequestT request = kit::delete_request(key, std::nullopt, options);
    request.operations[0]->propagation = static_cast<wire::Propagation>(op.propagation);
    return request;
  }
  wire::RequestT request = kit::merge_patch_request(
      key, boost::json::serialize(stored_body(op, kind, storage)), options);
  wire::OperationT& sent = *request.operations[0];
  sent.verb = op.verb == kApply ? wire::Verb::Apply : wire::Verb::Patch;
  sent.patch_type =
      op.verb == kApply ? wire::PatchType::None : kPatchTypes[static_cast<size_t>(op.patch_type)];
  sent.force = op.force;
  return request;
}

}  // namespace

ObjectName name_of(const Operation& operation) {
  return {operation.api_version, operation.kind, operation.ns, operation.name};
}

Result<schema::KindInfo> kind_of(const Operation& operation, const std::vector<Operation>& all,
                                 const schema::Registry& kinds) {
  const schema::KindInfo* known = kinds.by_api_version(operation.api_version, operation.kind);
  if (known != nullptr && known->served()) return *known;
  std::string_view version = operation.api_version, group = version.substr(0, version.find('/'));
  version.remove_prefix(std::min(version.size(), group.size() + 1));
  for (const Operation& other : all) {
    if (other.kind != "CustomResourceDefinition") continue;
    const boost::json::value &spec = value_in(other.body, "spec"), &names = value_in(spec, "names");
    if (text_in(spec, "group") != group || text_in(names, "kind") != operation.kind) continue;
    return schema::custom_kind(schema::kFirstCustomNumber, group, version, text_in(names, "plural"),
                               operation.kind, text_in(spec, "scope") != "Cluster");
  }
  return Error(Code::kBadRequest, fmt::format("the cluster has no kind {} in {}", operation.kind,
                                              operation.api_version));
}

Result<wire::RequestT> request_of(const std::vector<Operation>& operations,
                                  const schema::Registry& kinds, size_t* refused) {
  wire::RequestT out;
  for (const Operation& op : operations) {
    if (refused != nullptr) *refused = out.operations.size();
    auto kind = kind_of(op, operations, kinds);
    if (!kind) return kind.error();
    auto one = request_of_one(op, *kind, kinds);
    if (!one) return one.error();
    if (kind->custom) one->operations[0]->api_version = op.api_version;
    out.operations.push_back(std::move(one->operations[0]));
  }
  return out;
}

schema::KindInfo admitted_kind(std::string_view api_version, std::string_view kind) {
  const schema::KindInfo* builtin = schema::builtin_registry().by_api_version(api_version, kind);
  if (builtin != nullptr && builtin->layout().body == 0) return *builtin;
  std::string_view group = take_until(&api_version, '/');
  return schema::custom_kind(schema::kFirstCustomNumber, group, api_version, "", kind, true);
}

}  // namespace kubus::plan
