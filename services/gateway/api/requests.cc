#include "services/gateway/api/requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <charconv>

#include "bus/kit/request_group.h"
#include "schemas/bus/verbs.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/schema/custom_info.h"
#include "schemas/lib/versions/convert.h"
#include "services/gateway/api/body.h"
#include "services/gateway/api/impersonation.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;

constexpr size_t kMaxSource = 256;

template <class T>
bool parse_number(std::string_view text, T* out) {
  auto [end, code] = std::from_chars(text.data(), text.data() + text.size(), *out);
  return code == std::errc() && end == text.data() + text.size();
}

// The field manager: from the query, or the client's User-Agent up to the first slash.
std::string field_manager(const HttpRequest& request) {
  std::string manager = request.query_value("fieldManager");
  if (!manager.empty()) return manager;
  std::string agent = request.header("user-agent");
  agent = agent.substr(0, agent.find('/'));
  return agent.empty() ? "unknown" : std::string(utf8_prefix(agent, 128));
}

Status set_validation(const HttpRequest& request, wire::OperationT* op) {
  std::string mode = request.query_value("fieldValidation");
  if (mode == "Strict") {
    op->field_validation = wire::FieldValidation::Strict;
  } else if (mode == "Ignore") {
    op->field_validation = wire::FieldValidation::Ignore;
  } else if (!mode.empty() && mode != "Warn") {
    return Error(Code::kBadRequest,
                 "fieldValidation must be Strict, Warn or Ignore, not \"" + mode + "\"");
  }
  return {};
}

Status set_object(const HttpRequest& request, const ResourcePath& path,
                  const schema::Registry& kinds, wire::OperationT* op) {
  auto body = read_object(request, path, kinds);
  if (!body) return body.error();
  op->object = std::move(body->object);
  op->problems = std::move(body->problems);
  // An update has the name in the path, a create in the body.
  if (op->name.empty()) op->name = body->name;
  if (op->name.empty() && !path.subresource.empty())
    return Error(Code::kBadRequest, "metadata.name must name the Pod to bind");
  if (!path.name.empty() && path.subresource.empty() && !body->name.empty() &&
      body->name != path.name) {
    return Error(Code::kBadRequest, "the name of the object (" + body->name +
                                        ") does not match the name in the URL (" + path.name + ")");
  }
  return {};
}

// The store applies configurations in the storage version.
void convert_applied(const schema::KindInfo& kind, const schema::KindInfo& storage,
                     json::value* applied) {
  json::object* o = &kind == &storage || kind.custom ? nullptr : applied->if_object();
  const json::value* version = o ? o->if_contains("apiVersion") : nullptr;
  if (!version || *version != json::string(kind.api_version())) return;
  versions::convert(o, kind, storage);
  (*o)["apiVersion"] = storage.api_version();
}

// Adds Kubernetes' words to `line 9: duplicate field "spec.a"`: its clients look for them.
void name_duplicate_key(std::string* problem) {
  size_t at = problem->find(std::string(": ") + phrase::kDuplicateField);
  if (at == std::string::npos) return;
  size_t key = problem->find_last_of(".\"", problem->size() - 2) + 1;
  problem->insert(at, fmt::format(": key \"{} already set in map", problem->substr(key)));
}

Status set_patch(const HttpRequest& request, const ResourcePath& path,
                 const schema::Registry& kinds, wire::OperationT* op) {
  std::string type = media_type(request);
  if (type == "application/json-patch+json") {
    op->patch_type = wire::PatchType::Json;
  } else if (type == "application/merge-patch+json") {
    op->patch_type = wire::PatchType::Merge;
  } else if (type == "application/strategic-merge-patch+json" || type.empty()) {
    op->patch_type = wire::PatchType::Strategic;
  } else if (type == "application/apply-patch+yaml") {
    op->verb = wire::Verb::Apply;
    op->field_manager = request.query_value("fieldManager");
    if (op->field_manager.empty()) {
      return Error(
          Code::kInvalid,
          "PatchOptions is invalid: fieldManager: Required value: is required for apply patches",
          {{"FieldValueRequired", "Required value: is required for apply patches",
            "fieldManager"}});
    }
  } else {
    return Error(Code::kUnsupportedMediaType,
                 "a patch may be application/json-patch+json, application/merge-patch+json, "
                 "application/strategic-merge-patch+json or application/apply-patch+yaml, not \"" +
                     type + "\"");
  }
  auto value = read_value(request, kinds, &op->problems);
  if (!value) return value.error();
  const schema::KindInfo& kind = path.kind->body_of(path.subresource);
  if (kind.custom) {
    for (std::string& problem : op->problems) name_duplicate_key(&problem);
  }
  if (op->verb == wire::Verb::Apply) convert_applied(kind, kinds.storage_version(kind), &*value);
  std::string text = json::serialize(*value);
  op->patch.assign(text.begin(), text.end());
  op->force = request.query_flag("force");
  return {};
}

Status set_propagation(const std::string& policy, wire::OperationT* op) {
  if (policy == "Background") {
    op->propagation = wire::Propagation::Background;
  } else if (policy == "Foreground") {
    op->propagation = wire::Propagation::Foreground;
  } else if (policy == "Orphan") {
    op->propagation = wire::Propagation::Orphan;
  } else if (!policy.empty()) {
    return Error(
        Code::kBadRequest,
        "propagationPolicy must be Background, Foreground or Orphan, not \"" + policy + "\"");
  }
  return {};
}

// propagationPolicy, or what the older field orphanDependents says.
Result<std::string> propagation_policy(const HttpRequest& request, const json::object& options) {
  std::string policy = request.query_value("propagationPolicy");
  if (const json::value* v = options.if_contains("propagationPolicy"); v && v->is_string())
    policy = v->as_string().c_str();
  std::optional<bool> orphan;
  if (!request.query_value("orphanDependents").empty())
    orphan = request.query_flag("orphanDependents");
  if (const json::value* v = options.if_contains("orphanDependents"); v && v->is_bool())
    orphan = v->as_bool();
  if (!orphan) return policy;
  if (policy.empty()) return std::string(*orphan ? "Orphan" : "Background");
  return Error(Code::kInvalid,
               "DeleteOptions.meta.k8s.io is invalid: propagationPolicy: Invalid value: \"" +
                   policy + "\": orphanDependents and propagationPolicy cannot both be set");
}

Status set_preconditions(const json::object& options, wire::OperationT* op) {
  const json::value* p = options.if_contains("preconditions");
  if (!p || !p->is_object()) return {};
  const json::object& o = p->as_object();
  if (const json::value* uid = o.if_contains("uid"); uid && uid->is_string())
    op->precondition_uid = uid->as_string().c_str();
  const json::value* revision = o.if_contains("resourceVersion");
  if (revision && revision->is_string() &&
      !parse_number(std::string_view(revision->as_string()), &op->precondition_revision)) {
    return Error(Code::kBadRequest, "preconditions.resourceVersion must be a number");
  }
  return {};
}

Status set_delete_options(const HttpRequest& request, const schema::Registry& kinds,
                          wire::RequestT* out, wire::OperationT* op) {
  auto value = read_value(request, kinds);
  if (!value) return value.error();
  if (!value->is_null() && !value->is_object())
    return Error(Code::kBadRequest, "DeleteOptions must be an object");
  static const json::object kNone;
  const json::object& o = value->is_object() ? value->as_object() : kNone;
  auto policy = propagation_policy(request, o);
  if (!policy) return policy.error();
  if (Status s = set_propagation(*policy, op); !s) return s;
  int64_t grace = 0;
  if (const json::value* v = o.if_contains("gracePeriodSeconds"); v && v->is_int64())
    op->grace_seconds = v->as_int64();
  if (std::string q = request.query_value("gracePeriodSeconds"); !q.empty()) {
    if (!parse_number(q, &grace))
      return Error(Code::kBadRequest, "gracePeriodSeconds must be a number");
    op->grace_seconds = grace;
  }
  if (const json::value* v = o.if_contains("dryRun"); v && v->is_array() && !v->as_array().empty())
    out->dry_run = true;
  return set_preconditions(o, op);
}

Status set_page(const HttpRequest& request, wire::OperationT* op) {
  std::string token = request.query_value("continue");
  op->continue_token = token.substr(0, token.find('.'));  // lists add the time of issue
  std::string limit = request.query_value("limit");
  if (limit.empty() || parse_number(limit, &op->limit)) return {};
  return Error(Code::kBadRequest,
               "limit must be a number that is not negative, not \"" + limit + "\"");
}

Status set_list(const HttpRequest& request, wire::OperationT* op) {
  if (Status s = set_page(request, op); !s) return s;
  auto revision = revision_of(request);
  if (!revision) return revision.error();
  op->revision = revision->value();
  std::string match = request.query_value("resourceVersionMatch");
  if (match == "Exact") {
    op->match = wire::ListMatch::Exact;
  } else if (match == "NotOlderThan") {
    op->match = wire::ListMatch::NotOlderThan;
  } else if (!match.empty()) {
    return Error(Code::kBadRequest,
                 "resourceVersionMatch must be Exact or NotOlderThan, not \"" + match + "\"");
  }
  return {};
}

// Returns an operation on the path's object, without its verb.
std::unique_ptr<wire::OperationT> operation_on(const ResourcePath& path,
                                               const schema::Registry& kinds) {
  const schema::KindInfo& storage = kinds.storage_version(*path.kind);
  auto op = std::make_unique<wire::OperationT>();
  op->group = storage.group;
  op->resource = storage.resource;
  op->namespace_ = path.ns;
  op->name = path.name;
  op->subresource = path.subresource;
  op->api_version = path.kind->api_version();
  return op;
}

// Returns the terms that need a conversion webhook, or those that don't.
selectors::FieldSelector terms_by_conversion(const selectors::FieldSelector& fields,
                                             const schema::KindInfo& kind, bool needed) {
  bool webhook = kind.custom && kind.custom->conversion;
  std::string text;
  for (const selectors::FieldSelector::Term& term : fields.terms()) {
    if (needed != (webhook && !term.path.starts_with("metadata."))) continue;
    text.append(term.path).append(term.equal ? "=" : "!=");
    for (char c : term.value) {
      if (c == '\\' || c == ',' || c == '=') text += '\\';
      text += c;
    }
    text += ',';
  }
  return selectors::FieldSelector::parse(text).value();
}

std::string source_of(const HttpRequest& request) {
  return (request.address + " " + request.header("user-agent")).substr(0, kMaxSource);
}

// kubectl sends the same UUID with all requests of a command.
std::string request_id_of(const HttpRequest& request) {
  constexpr size_t kUuidLength = 36;
  std::string session = request.header("kubectl-session");
  bool valid = session.size() == kUuidLength &&
               session.find_first_not_of("0123456789abcdef-") == std::string::npos;
  return valid ? kit::id_in_group(session) : "";
}

// By the name of an HTTP request's verb. A watch begins with a list.
wire::Verb wire_verb(const std::string& verb, const ResourcePath& path) {
  if (is_stream(path)) return wire::Verb::Connect;
  const wire::VerbInfo* info = wire::verb_named(verb);
  return info == nullptr ? wire::Verb::List : info->verb;
}

Status fill(const HttpRequest& request, const ResourcePath& path, const std::string& verb,
            const schema::Registry& kinds, wire::RequestT* out, wire::OperationT* op) {
  op->label_selector = request.query_value("labelSelector");
  auto fields = field_selector(request, path);
  if (!fields) return fields.error();
  op->field_selector = fields->str();
  op->verb = wire_verb(verb, path);
  if (verb == "get") return {};
  if (verb == "list") return set_list(request, op);
  op->field_manager = field_manager(request);
  if (Status s = set_validation(request, op); !s) return s;
  std::string dry = request.query_value("dryRun");
  if (!dry.empty() && dry != "All")
    return Error(Code::kBadRequest, "dryRun must be All, not \"" + dry + "\"");
  out->dry_run = dry == "All";
  if (verb == "patch") return set_patch(request, path, kinds, op);
  if (verb == "delete" || verb == "deletecollection") {
    Status page = verb == "delete" ? Status() : set_page(request, op);
    return page ? set_delete_options(request, kinds, out, op) : page;
  }
  return set_object(request, path, kinds, op);
}

std::unique_ptr<wire::IdentityT> identity_of(const Peer& peer) {
  auto out = std::make_unique<wire::IdentityT>();
  out->user = peer.user;
  out->groups = peer.groups;
  out->uid = peer.uid;
  for (const auto& [key, values] : peer.extra) {
    auto extra = std::make_unique<wire::ExtraT>();
    extra->key = key;
    extra->values = values;
    out->extra.push_back(std::move(extra));
  }
  // Every user has one of these groups.
  std::string group =
      peer.user == "system:anonymous" ? "system:unauthenticated" : "system:authenticated";
  if (std::find(out->groups.begin(), out->groups.end(), group) == out->groups.end())
    out->groups.push_back(std::move(group));
  return out;
}

}  // namespace

std::string verb_of(const HttpRequest& r, const ResourcePath& path) {
  bool one = !path.name.empty();
  if (!one && !path.subresource.empty()) return r.method == "POST" ? "create" : "";
  if (r.method == "GET" || r.method == "HEAD") {
    if (path.watch || r.query_flag("watch")) return "watch";
    return one ? "get" : "list";
  }
  if (path.watch) return "";
  if (r.method == "POST") return !one || !path.subresource.empty() ? "create" : "";
  if (r.method == "PUT") return one ? "update" : "";
  if (r.method == "PATCH") return one ? "patch" : "";
  if (r.method == "DELETE") return one ? "delete" : "deletecollection";
  return "";
}

Result<wire::RequestT> translate(const HttpRequest& request, const ResourcePath& path,
                                 const std::string& verb, const schema::Registry& kinds) {
  wire::RequestT out;
  auto op = operation_on(path, kinds);
  if (Status s = fill(request, path, verb, kinds, &out, op.get()); !s) return s.error();
  set_identity(request, &out);
  if (wire::is_write(op->verb)) out.id = request_id_of(request);
  out.operations.push_back(std::move(op));
  return out;
}

Result<selectors::FieldSelector> field_selector(const HttpRequest& request,
                                                const ResourcePath& path) {
  auto fields = selectors::FieldSelector::parse(request.query_value("fieldSelector"));
  if (!fields) return fields.error();
  if (Status known = fields->check(*path.kind); !known) return known.error();
  if (path.kind->custom) return terms_by_conversion(*fields, *path.kind, false);
  fields->map_paths([&](std::string_view f) { return versions::stored_path(*path.kind, f); });
  return fields;
}

selectors::FieldSelector converted_fields(const HttpRequest& request, const ResourcePath& path) {
  auto fields = selectors::FieldSelector::parse(request.query_value("fieldSelector"));
  return fields ? terms_by_conversion(*fields, *path.kind, true) : selectors::FieldSelector();
}

wire::RequestT anonymous_request(const HttpRequest& request, const ResourcePath& path,
                                 const schema::Registry& kinds) {
  wire::RequestT out;
  out.source = source_of(request);
  out.dry_run = true;
  out.on_behalf_of = std::make_unique<wire::IdentityT>();
  out.on_behalf_of->user = "system:anonymous";
  out.on_behalf_of->groups = {"system:unauthenticated"};
  auto op = operation_on(path, kinds);
  op->verb = wire_verb(verb_of(request, path), path);
  out.operations.push_back(std::move(op));
  return out;
}

void set_identity(const HttpRequest& request, wire::RequestT* out) {
  out->source = source_of(request);
  out->on_behalf_of = identity_of(request.peer);
  auto other = impersonated(request);
  if (other && *other) out->impersonate = identity_of(**other);
}

Result<Revision> revision_of(const HttpRequest& request) {
  std::string text = request.query_value("resourceVersion");
  uint64_t value = 0;
  if (!text.empty() && !parse_number(text, &value)) {
    return Error(Code::kBadRequest, "resourceVersion must be a number, not \"" + text + "\"");
  }
  return Revision(value);
}

}  // namespace kubus::gateway
