// The stages of each verb. They are the same for all kinds; KindBehaviour has the differences.
#include "services/store/kinds/kinds.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <map>

#include "schemas/lib/base/phrases.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/kinds/confined_network.h"
#include "services/store/kinds/meta.h"
#include "services/store/kinds/pod_update.h"
#include "services/store/kinds/unimplemented.h"

namespace kubus::store::kinds {

// registered_kinds.inc has one KIND(group, kind, class) for each KUBUS_KIND of this folder.
#define KIND(group, kind, type) const KindBehaviour& behaviour_of_##type();
#include "services/store/kinds/registered_kinds.inc"
#undef KIND

namespace {

constexpr size_t kMaxWarnings = 30;  // clients limit the headers of an HTTP response

// Calls f with the object moved into a value, as the schema's functions expect it.
template <class F>
void as_value(json::object& object, F f) {
  json::value v(std::move(object));
  f(v);
  object = std::move(v.get_object());
}

Error invalid(const Context& ctx, const FieldErrors& errors, const json::object& object) {
  std::vector<Cause> causes = errors.causes();
  std::stable_sort(causes.begin(), causes.end(),
                   [](const Cause& a, const Cause& b) { return a.field < b.field; });
  FieldErrors sorted;
  for (Cause& c : causes) sorted.add(std::move(c));
  return sorted.error(ctx.kind.kind, text_in(object_in(object, "metadata"), "name"));
}

void check_schema(const Context& ctx, const KindBehaviour& kind, const json::object* before,
                  const json::value& v, FieldErrors* errors) {
  FieldErrors found;
  validation::check(*ctx.kind.type, v, "", &found);
  if (before != nullptr) validation::check_immutable(*ctx.kind.type, *before, v, "", &found);
  for (Cause c : found.causes()) {
    if (!kind.reports(before, c)) continue;
    kind.restate(&c);
    errors->add(std::move(c));
  }
}

void find_errors(Context& ctx, const KindBehaviour& kind, const json::object* before,
                 json::object& object, FieldErrors* errors) {
  check_meta(kind, before, object, errors);
  if (kind.is_custom()) return kind.validate(before, object, errors);
  as_value(object, [&](json::value& v) { check_schema(ctx, kind, before, v, errors); });
  kind.validate(before, object, errors);
}

// Drops the errors that the stored object has, too: rules can have become stricter since it was
// written, and that must not block other changes to it.
void drop_old_errors(Context& ctx, const KindBehaviour& kind, const json::object& before,
                     FieldErrors* errors) {
  FieldErrors old, left;
  json::object unchanged = before;
  find_errors(ctx, kind, nullptr, unchanged, &old);
  for (const Cause& c : errors->causes()) {
    bool known = std::any_of(old.causes().begin(), old.causes().end(), [&](const Cause& o) {
      return o.field == c.field && o.message == c.message;
    });
    if (!known) left.add(c);
  }
  *errors = std::move(left);
}

Status check_all(Context& ctx, const KindBehaviour& kind, const json::object* before,
                 json::object& object) {
  FieldErrors errors;
  find_errors(ctx, kind, before, object, &errors);
  if (before != nullptr && !errors.empty() && !kind.is_custom())
    drop_old_errors(ctx, kind, *before, &errors);
  if (!errors.empty()) return invalid(ctx, errors, object);
  kind.allocate(ctx, before, object, &errors);
  if (errors.empty()) return {};
  // The object of the same name may hold the address or port. Tools that restore backups skip an
  // object that exists, and fail on any other error.
  std::string name(text_in(object_in(object, "metadata"), "name"));
  if (before == nullptr && ctx.lookup.get({&ctx.kind, std::string(ctx.ns), name})) {
    return Error(Code::kAlreadyExists,
                 ctx.kind.qualified_resource() + " \"" + name + "\" already exists");
  }
  return invalid(ctx, errors, object);
}

Status check_namespace(const Context& ctx) {
  if (!ctx.kind.namespaced) return {};
  static const KindInfo& kNamespaces = schema::builtin_kind("", "namespaces");
  std::optional<Object> ns = ctx.lookup.get({&kNamespaces, "", std::string(ctx.ns)});
  if (!ns) return Error(Code::kNotFound, "namespaces \"" + std::string(ctx.ns) + "\" not found");
  if (!ns->terminating()) return {};
  return Error(Code::kForbidden,
               ctx.kind.qualified_resource() + " cannot be created: the namespace " +
                   std::string(ctx.ns) + " is being deleted",
               {{"NamespaceTerminating", "the namespace is being deleted", "metadata.namespace"}});
}

void set_generation(json::object& object, int64_t n) {
  make_object(object, "metadata")["generation"] = n;
}

int64_t generation(const json::object& object) {
  return number_in(object_in(object, "metadata"), "generation");
}

bool finished(const json::object& pod) {
  std::string_view phase = text_in(object_in(pod, "status"), "phase");
  return phase == "Succeeded" || phase == "Failed";
}

}  // namespace

void KindBehaviour::prepare_create(Context& ctx, json::object& object) const {
  if (ctx.kind.has_status) object.erase("status");
}
void KindBehaviour::prepare_update(Context&, const json::object&, json::object&) const {}
void KindBehaviour::prepare_status(Context&, const json::object&, json::object&) const {}
void KindBehaviour::default_before(json::object&) const {}
void KindBehaviour::default_after(json::object&) const {}
void KindBehaviour::default_status(json::object&) const {}
Status KindBehaviour::admit(Context&, json::object&) const {
  return {};
}
Status KindBehaviour::admit_change(Context&, const json::object&, json::object&) const {
  return {};
}
Status KindBehaviour::approve(Context&, const json::object*, const json::object&) const {
  return {};
}
void KindBehaviour::validate(const json::object*, const json::object&, FieldErrors*) const {}
void KindBehaviour::validate_status(const json::object&, const json::object&, FieldErrors*) const {}
void KindBehaviour::allocate(Context&, const json::object*, json::object&, FieldErrors*) const {}
void KindBehaviour::release(Context&, const json::object&) const {}
void KindBehaviour::warn(const json::object*, const json::object&,
                         std::vector<std::string>*) const {}
std::string KindBehaviour::check_name(std::string_view name) const {
  return validation::check_dns1123_subdomain(name);
}
bool KindBehaviour::reports(const json::object*, const Cause&) const {
  return true;
}
bool KindBehaviour::moves_generation(const json::object& before, const json::object& after) const {
  return !same(before, after, "spec");
}

const KindBehaviour& behaviour(const KindInfo& kind) {
  static const KindBehaviour kPlain;
  static const std::map<std::pair<std::string_view, std::string_view>, const KindBehaviour*> kOwn =
      {
#define KIND(group, kind, type) {{group, #kind}, &behaviour_of_##type()},
#include "services/store/kinds/registered_kinds.inc"
#undef KIND
      };
  if (kind.custom) return kPlain;
  auto it = kOwn.find({kind.group, kind.kind});
  return it == kOwn.end() ? kPlain : *it->second;
}

static void fill_defaults_as(const KindBehaviour& own, const KindInfo& kind, json::object& object) {
  own.default_before(object);
  as_value(object, [&](json::value& v) { validation::apply_defaults(*kind.type, v); });
  own.default_after(object);
}

void fill_defaults(const KindInfo& kind, json::object& object) {
  fill_defaults_as(behaviour(kind), kind, object);
}

Error forbidden(const KindInfo& kind, std::string_view name, std::string_view why) {
  return Error(Code::kForbidden, kind.qualified_resource() + " \"" + std::string(name) + "\"" +
                                     phrase::kIsForbidden + std::string(why));
}

Error forbidden(const KindInfo& kind, const json::object& object, std::string_view why) {
  return forbidden(kind, text_in(object_in(object, "metadata"), "name"), why);
}

Status check_revision_given(const KindInfo& kind, const json::object& object) {
  const json::object& meta = object_in(object, "metadata");
  bool required = behaviour(kind).requires_revision() || kind.custom ||
                  kind.builtin_resource() == "customresourcedefinitions";
  if (!required || !text_in(meta, "resourceVersion").empty()) return {};
  FieldErrors errors;
  errors.invalid("metadata.resourceVersion", "", "must be set to replace an object of this kind");
  return errors.error(kind.kind, text_in(meta, "name"));
}

Status admit_create(Context& ctx, json::object& object) {
  const KindBehaviour& kind = behaviour(ctx);
  if (Status s = prepare_meta(ctx, object); !s) return s;
  if (Status s = check_namespace(ctx); !s) return s;
  kind.prepare_create(ctx, object);
  fill_defaults_as(behaviour(ctx), ctx.kind, object);
  if (Status s = kind.admit(ctx, object); !s) return s;
  if (Status s = check_all(ctx, kind, nullptr, object); !s) return s;
  if (Status s = check_confined_network(ctx, nullptr, object); !s) return s;
  if (Status s = kind.approve(ctx, nullptr, object); !s) return s;
  if (kind.has_generation()) set_generation(object, 1);
  return {};
}

Status prepare_review(Context& ctx, const json::object* before, json::object& object, bool mutate) {
  json::object& meta = make_object(object, "metadata");
  if (before != nullptr) {
    if (Status s = carry_meta(*before, object); !s) return s;
    carry(object_in(*before, "metadata"), meta, "resourceVersion");
  } else {
    if (Status s = check_namespace(ctx); !s) return s;
    if (ctx.kind.namespaced && text_in(meta, "namespace").empty()) meta["namespace"] = ctx.ns;
    if (!ctx.kind.namespaced) meta.erase("namespace");
    for (const char* key :
         {"uid", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds"})
      meta.erase(key);
  }
  if (ctx.kind.custom) return {};  // has its defaults
  std::string_view name = ctx.kind.builtin_name();
  // What an update omits keeps its value, and gets no default. A Secret's stringData becomes data.
  if (mutate && before != nullptr) behaviour(ctx).prepare_update(ctx, *before, object);
  if (before == nullptr && name == "Secret") behaviour(ctx).prepare_create(ctx, object);
  const json::object given = name == "Service" ? object_in(object, "spec") : json::object();
  fill_defaults(ctx.kind, object);
  // These depend on fields that reviewers may still change, and reviewers set them if absent.
  for (const char* key : {"ipFamilies", "ipFamilyPolicy"}) {
    if (name == "Service") carry(given, make_object(object, "spec"), key);
  }
  bool has_mutations = name == "Pod" || name == "PersistentVolumeClaim" || name == "Ingress";
  if (!mutate || before != nullptr || !has_mutations) return {};
  Status done = behaviour(ctx).admit(ctx, object);
  object.erase("status");
  return done;
}

static Status admit_update_as(const KindBehaviour& kind, Context& ctx, const json::object& before,
                              json::object& after) {
  if (Status s = carry_meta(before, after); !s) return s;
  if (ctx.kind.has_status) carry(before, after, "status");
  kind.prepare_update(ctx, before, after);
  fill_defaults_as(behaviour(ctx), ctx.kind, after);
  if (Status s = kind.admit_change(ctx, before, after); !s) return s;
  if (Status s = check_all(ctx, kind, &before, after); !s) return s;
  if (Status s = check_confined_network(ctx, &before, after); !s) return s;
  if (Status s = kind.approve(ctx, &before, after); !s) return s;
  if (kind.has_generation() && kind.moves_generation(before, after))
    set_generation(after, generation(before) + 1);
  return {};
}

Status admit_update(Context& ctx, const json::object& before, json::object& after) {
  return admit_update_as(behaviour(ctx), ctx, before, after);
}

Status admit_ephemeral_containers(Context& ctx, const json::object& before, json::object& after) {
  return admit_update_as(ephemeral_containers_behaviour(), ctx, before, after);
}

Status admit_resize(Context& ctx, const json::object& before, json::object& after) {
  keep_resizes(before, after);
  constexpr std::string_view kFeature = "InPlacePodLevelResourcesVerticalScaling";
  const json::object& spec = object_in(before, "spec");
  const std::string name(text_in(spec, "nodeName"));
  if (!name.empty() && !same(spec, object_in(after, "spec"), "resources")) {
    const auto node = ctx.lookup.get({&schema::builtin_kind("", "nodes"), "", name});
    const auto* status = node ? node->as<core::v1::Node>()->status() : nullptr;
    if (!status || !is_among(kubus::strings_of(status->declared_features()), kFeature))
      return Error(
          Code::kForbidden,
          "the node " + name + " can't resize Pod-level resources; upgrade it, or replace the Pod");
  }
  return admit_update_as(resize_behaviour(), ctx, before, after);
}

std::vector<std::string> warnings(const KindInfo& kind, const json::object* before,
                                  const json::object& after) {
  std::vector<std::string> out;
  behaviour(kind).warn(before, after, &out);
  warn_about_unimplemented(kind, after, &out);
  if (out.size() > kMaxWarnings) {
    size_t more = out.size() - kMaxWarnings;
    out.resize(kMaxWarnings);
    out.push_back("and " + std::to_string(more) + " more");
  }
  return out;
}

Status admit_status(Context& ctx, const json::object& before, json::object& after) {
  behaviour(ctx).prepare_status(ctx, before, after);
  return admit_whole_status(ctx, before, after);
}

Status admit_whole_status(Context& ctx, const json::object& before, json::object& after) {
  const KindBehaviour& kind = behaviour(ctx);
  if (Status s = carry_meta(before, after); !s) return s;
  carry(object_in(before, "metadata"), make_object(after, "metadata"), "ownerReferences");
  kind.default_status(after);
  const schema::FieldInfo* field = ctx.kind.type->find("status");
  if (json::value* status = after.if_contains("status"); status && field && field->type)
    validation::apply_defaults(*field->type, *status);
  FieldErrors errors;
  check_meta(kind, &before, after, &errors);
  kind.validate_status(before, after, &errors);
  if (!errors.empty()) return invalid(ctx, errors, after);
  return {};
}

Status admit_finalize(const json::object& before, json::object& after) {
  if (Status s = carry_meta(before, after); !s) return s;
  json::object next = before;
  carry(object_in(after, "spec"), make_object(next, "spec"), "finalizers");
  after = std::move(next);
  FieldErrors errors;
  const json::array& finalizers = array_in(object_in(after, "spec"), "finalizers");
  for (size_t i = 0; i < finalizers.size(); ++i) {
    std::string wrong = check_finalizer(text_of(finalizers[i]));
    if (!wrong.empty()) errors.invalid(indexed("spec.finalizers", i), finalizers[i], wrong);
  }
  if (errors.empty()) return {};
  return errors.error("Namespace", text_in(object_in(after, "metadata"), "name"));
}

void begin_delete(const KindInfo& kind, json::object& object) {
  if (kind.group.empty() && kind.builtin_name() == "Namespace")
    make_object(object, "status")["phase"] = "Terminating";
}

bool removable(const KindInfo& kind, const json::object& object) {
  if (!array_in(object_in(object, "metadata"), "finalizers").empty()) return false;
  bool ns = kind.group.empty() && kind.builtin_name() == "Namespace";
  return !ns || array_in(object_in(object, "spec"), "finalizers").empty();
}

void release(Context& ctx, const json::object& object) {
  behaviour(ctx).release(ctx, object);
}

int64_t grace_period(const KindInfo& kind, const json::object& object,
                     std::optional<int64_t> asked) {
  if (!kind.group.empty() || kind.builtin_name() != "Pod") return 0;
  const json::object& spec = object_in(object, "spec");
  if (text_in(spec, "nodeName").empty() || finished(object)) return 0;
  int64_t seconds = asked.value_or(number_in(spec, "terminationGracePeriodSeconds", 30));
  // Negative means 1 second, so that the container still gets its signal.
  return seconds < 0 ? 1 : seconds;
}

}  // namespace kubus::store::kinds
