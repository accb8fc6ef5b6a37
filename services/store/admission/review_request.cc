#include "services/store/admission/review_request.h"

#include "bus/actors.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"

namespace kubus::store {
namespace {

json::array json_texts(const flatbuffers::Vector<flatbuffers::Offset<flatbuffers::String>>* list) {
  json::array out;
  if (list == nullptr) return out;
  for (const auto* text : *list) out.emplace_back(text_of(text));
  return out;
}

// Components get the names of their counterparts in Kubernetes, which webhooks compare with.
json::object user_of_actor(std::string_view actor) {
  const bus::ActorInfo* info = bus::find_actor(actor);
  std::string_view role = info == nullptr ? "" : info->name;
  std::string name = "kubus:" + std::string(actor);
  json::array groups;
  if (role == "kubelet") {
    name = "system:node:" + std::string(bus::node_of_agent(actor));
    groups.emplace_back("system:nodes");
  }
  if (role == "controllers") name = "system:kube-controller-manager";
  if (role == "scheduler") name = "system:kube-scheduler";
  if (info != nullptr && info->role == bus::Role::kAdmin) groups.emplace_back("system:masters");
  groups.emplace_back("system:authenticated");
  return {{"username", name}, {"groups", std::move(groups)}};
}

json::object user_info_of(const Caller& caller) {
  const wire::Identity* user = caller.identity;
  if (user == nullptr) return user_of_actor(caller.actor);
  json::object out{{"username", text_of(user->user())}};
  if (!text_of(user->uid()).empty()) out["uid"] = text_of(user->uid());
  json::array groups = json_texts(user->groups());
  if (std::ranges::count(groups, json::value("system:authenticated")) == 0)
    groups.emplace_back("system:authenticated");
  out["groups"] = std::move(groups);
  if (user->extra() == nullptr) return out;
  for (const wire::Extra* extra : *user->extra())
    make_object(out, "extra")[text_of(extra->key())] = json_texts(extra->values());
  return out;
}

void add_delete_options(const wire::Operation& op, json::object* out) {
  if (op.grace_seconds()) (*out)["gracePeriodSeconds"] = *op.grace_seconds();
  if (!text_of(op.precondition_uid()).empty())
    make_object(*out, "preconditions")["uid"] = text_of(op.precondition_uid());
  if (op.precondition_revision() != 0) {
    make_object(*out, "preconditions")["resourceVersion"] =
        std::to_string(op.precondition_revision());
  }
  if (op.propagation() != wire::Propagation::Default)
    (*out)["propagationPolicy"] = wire::EnumNamePropagation(op.propagation());
}

json::value request_options(const Scope& s, std::string_view operation) {
  if (operation == "CONNECT") return nullptr;
  const char* kind = operation == "CREATE"   ? "CreateOptions"
                     : operation == "UPDATE" ? "UpdateOptions"
                                             : "DeleteOptions";
  json::object out{{"kind", kind}, {"apiVersion", "meta.k8s.io/v1"}};
  if (s.dry_run) out["dryRun"].emplace_array().emplace_back("All");
  if (operation == "DELETE") {
    add_delete_options(s.op, &out);
    return out;
  }
  if (!text_of(s.op.field_manager()).empty())
    out["fieldManager"] = repaired_utf8(text_of(s.op.field_manager()));
  if (s.op.field_validation() != wire::FieldValidation::Warn)
    out["fieldValidation"] = wire::EnumNameFieldValidation(s.op.field_validation());
  return out;
}

json::object group_version_resource(const schema::KindInfo& kind) {
  return {{"group", kind.group}, {"version", kind.version}, {"resource", kind.resource}};
}

json::object group_version_kind(const schema::KindInfo* body, const json::value& options) {
  if (body == nullptr)
    return {{"group", ""}, {"version", "v1"}, {"kind", text_in(options, "kind")}};
  return {{"group", body->group}, {"version", body->version}, {"kind", body->kind}};
}

}  // namespace

json::object admission_request(const Scope& s, const Target& target, const schema::KindInfo* sent,
                               const Review& review) {
  json::object out{{"kind", group_version_kind(review.body, review.object)},
                   {"resource", group_version_resource(*review.kind)},
                   {"requestKind", group_version_kind(sent, review.object)},
                   {"requestResource", group_version_resource(target.kind)}};
  if (!target.subresource.empty()) {
    out["subResource"] = target.subresource;
    out["requestSubResource"] = target.subresource;
  }
  if (!target.name.empty()) out["name"] = target.name;
  std::string_view ns = target.kind.builtin_resource() == "namespaces" ? target.name : target.ns;
  if (!ns.empty()) out["namespace"] = ns;
  out["operation"] = target.operation;
  out["userInfo"] = user_info_of(s.caller);
  // The gateway's dry run of a CONNECT is followed by the real one.
  out["dryRun"] = s.dry_run && target.operation != "CONNECT";
  out["options"] = request_options(s, target.operation);
  return out;
}

}  // namespace kubus::store
