// Writes of custom objects: their definition's schema prunes, fills defaults and validates.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/json_equal.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/lib/patch/rollback.h"
#include "schemas/lib/structural/structural.h"
#include "services/store/custom/custom_write.h"
#include "services/store/custom/definitions.h"
#include "services/store/executor/side_work.h"
#include "services/store/kinds/meta.h"
#include "services/store/kinds/values.h"

namespace kubus::store {
namespace {

using schema::KindInfo;
using validation::FieldErrors;

// What a schema says about one write.
struct Findings {
  FieldErrors errors;
  std::vector<std::string> warnings;
  std::shared_ptr<const structural::Schema> schema;  // keeps its address unique, for the key
};

// Returns the version of the kind that `api_version` names; null if it has none.
const KindInfo* version_named(const Scope& s, const KindInfo& kind, std::string_view api_version) {
  const KindInfo* found = s.env.ports.kinds.by_api_version(api_version, kind.kind);
  return schema::same_kind(found, &kind) ? found : nullptr;
}

// Returns the version of a request that names none: that of its object.
std::string implied_version(const Scope& s) {
  if (s.op.verb() != wire::Verb::Patch && s.op.patch() != nullptr) {
    auto applied = codec::parse_json(as_text(bytes_of(s.op.patch())), nullptr, s.memory);
    return applied ? string_in(*applied, "apiVersion") : "";
  }
  if (s.op.verb() != wire::Verb::Patch && s.subresource != "scale") {
    auto given = Object::from(*s.kind, Payload::copy_of(bytes_of(s.op.object())));
    return given ? given->api_version() : "";
  }
  Stored stored = s.kind->custom->conversion ? s.find(*s.kind, s.ns, s.name) : Stored();
  return stored ? stored.object(*s.kind).api_version() : "";
}

// Kubus' own controller reads the typed fields of a kind that was taken over, and relies on those
// that the built-in kind requires. The definition may allow less.
void check_typed_fields(const KindInfo& builtin, const json::object& object, FieldErrors* errors) {
  auto bytes =
      codec::from_value(builtin, json::object{{"spec", value_in(object, "spec")}}, nullptr);
  if (!bytes) return errors->forbidden("spec", bytes.error().message);
  FieldErrors found;
  validation::check(*builtin.type, codec::to_value(builtin, *bytes), "", &found);
  for (const Cause& cause : found.causes()) {
    if (cause.reason == "FieldValueRequired") errors->add(cause);
  }
}

// Without a webhook, a conversion only drops the fields that the other version lacks.
Result<Buffer> encode_pruned(const Scope& s, const KindInfo& storage, const json::value& object) {
  auto schema = s.env.definitions->schema_of(s, storage);
  if (!schema) return schema.error();
  json::value pruned(object, s.memory);
  if (Status st = (*schema)->prune(pruned, nullptr); !st) return st.error();
  return codec::from_value(storage, pruned, nullptr);
}

bool can_convert(const Scope& s) {
  return s.caller.actor == "gateway" && !text_of(s.op.api_version()).empty();
}

// Returns the conversion in a request if it is that of the object at this revision.
std::optional<Object> conversion_in(ByteView field, const KindInfo& to, Revision revision) {
  auto object = field.empty() ? std::nullopt : Object::from(to, Payload::copy_of(field));
  bool fits = object && object->revision() == revision && object->api_version() == to.api_version();
  return fits ? object : std::nullopt;
}

Error request_conversion(const Scope& s, Payload object, const KindInfo& to) {
  s.out->object = std::move(object);
  s.out->convert_to = to.api_version();
  return {
      Code::kBadRequest,
      fmt::format("the object must be converted to {}, which needs the Kubernetes API; use kubectl",
                  to.api_version())};
}

class CustomObjectWrite final : public CustomWrite {
 public:
  CustomObjectWrite(const Scope& s, std::shared_ptr<const structural::Schema> schema)
      : s_(s), kind_(*s.kind), schema_(std::move(schema)) {}

  Status conform(json::value& object, std::vector<codec::Problem>* problems) const override {
    return schema_->conform(object, problems);
  }

  Status adopt(Draft* draft) const override {
    if (kind_.custom->conversion &&
        draft->before.object(kind_).api_version() != kind_.api_version()) {
      Result<Payload> converted = in_request_version(s_, draft->before);
      if (!converted) return converted.error();
      draft->old = codec::to_value(kind_, converted->view(), s_.memory);
    }
    // What a newer schema finds malformed must not prevent the write that repairs it.
    if (!conform(draft->old, nullptr)) schema_->fill_defaults(draft->old);
    return {};
  }

  Status prepare_applied(json::value& applied, std::vector<codec::Problem>*) const override {
    return schema_->check_applied(applied);
  }
  const schema::TypeInfo& type() const override { return schema_->type(); }

  void default_after(json::object& object) const override {
    json::value whole(std::move(object));
    schema_->fill_defaults(whole);
    object = std::move(whole.get_object());
  }

  // The registry lags behind the open batch, and no object may outlast its definition.
  Status admit(kinds::Context&, json::object& object) const override {
    std::string name = kind_.qualified_resource();
    // status.storedVersions wouldn't list its version. An undo restores what was stored before.
    if (kind_.custom->conversion && !kind_.stored && !can_convert(s_) &&
        text_of(s_.op.field_manager()) != patch::kUndoManager) {
      return Error(Code::kBadRequest,
                   fmt::format("{} are stored as {}; write it in that version, or through the "
                               "Kubernetes API (kubectl), which converts it",
                               name, s_.env.ports.kinds.storage_version(kind_).api_version()));
    }
    bool terminating = kind_.custom->terminating;
    if (s_.view().revision_of(custom_kinds(), "", name) != kind_.custom->revision.get()) {
      Stored definition = s_.find(definition_kind(), "", name);
      if (!definition || definition.object(definition_kind()).uid() != kind_.custom->definition_uid)
        return no_such_resource(kind_.group, kind_.resource);
      terminating = definition.object(definition_kind()).terminating();
    }
    if (!terminating) return {};
    return kinds::forbidden(kind_, object,
                            "create not allowed while custom resource definition is terminating");
  }

  void prepare_status(kinds::Context&, const json::object& before,
                      json::object& after) const override {
    for (const char* key : {"labels", "annotations", "finalizers"})
      kinds::carry(object_in(before, "metadata"), make_object(after, "metadata"), key);
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    add_new_warnings(s_, kinds::finalizer_warnings(before, object));
    check(before, typed(object), false, errors);
    if (kind_.number < schema::kFirstCustomNumber && errors->empty())
      check_typed_fields(*schema::builtin_registry().by_number(kind_.number), object, errors);
  }

  void validate_status(const json::object& before, const json::object& after,
                       FieldErrors* errors) const override {
    json::value whole = typed(before);
    kinds::carry(after, whole.get_object(), "status");
    check(&before, whole, true, errors);
  }

  bool moves_generation(const json::object& before, const json::object& after) const override {
    auto differs = [&](const json::object& a, const json::object& b) {
      return std::any_of(a.begin(), a.end(), [&](const auto& member) {
        if (member.key() == "metadata" || (kind_.has_status && member.key() == "status"))
          return false;
        const json::value* other = b.if_contains(member.key());
        return other == nullptr || (&a == &after && !same_json(*other, member.value()));
      });
    };
    return differs(after, before) || differs(before, after);
  }

 private:
  // Returns the object as schemas see it: with its type, and without its managers.
  json::value typed(const json::object& object) const {
    json::value out(object, s_.memory);
    out.get_object()["apiVersion"] = kind_.api_version();
    out.get_object()["kind"] = kind_.kind;
    make_object(out.get_object(), "metadata").erase("managedFields");
    return out;
  }

  // Returns all that the findings depend on. Of the metadata, schemas see the names alone.
  std::string key_of(const json::object* before, const json::value& object, bool status) const {
    const json::object& meta = object_in(object, "metadata");
    std::string_view prefix = before == nullptr ? text_in(meta, "generateName") : "";
    std::string_view name = text_in(meta, "name");
    bool generated = !prefix.empty() && name.starts_with(prefix.substr(0, name.size() / 2));
    std::string key =
        fmt::format("rules {} {} {} {} {} {}", fmt::ptr(schema_.get()), kind_.version, status,
                    before ? text_in(object_in(*before, "metadata"), "resourceVersion") : "",
                    prefix, generated ? std::to_string(name.size()) : std::string(name));
    for (const auto& member : object.get_object()) {
      if (member.key() != "metadata")
        key.append(json::serialize(member.key())).append(json::serialize(member.value()));
    }
    return key;
  }

  void report(const Findings& findings, FieldErrors* errors) const {
    for (const Cause& cause : findings.errors.causes()) errors->add(cause);
    add_new_warnings(s_, findings.warnings);
  }

  void check(const json::object* before, const json::value& object, bool status,
             FieldErrors* errors) const {
    SideWork& side = *s_.env.side;
    if (side.has_results()) {
      if (const auto* known = side.find<Findings>(key_of(before, object, status)))
        return report(*known, errors);
    }
    json::value old = before != nullptr ? typed(*before) : json::value();
    Findings quick;
    structural::Write write{.old = before != nullptr ? &old : nullptr,
                            .status = status,
                            .max_work = side.work_in_turn(),
                            .warnings = &quick.warnings};
    if (*write.max_work != 0 && schema_->validate(object, write, &quick.errors))
      return report(quick, errors);
    auto inputs = std::make_shared<std::pair<json::value, json::value>>(
        json::value(old, json::storage_ptr()), json::value(object, json::storage_ptr()));
    auto job = [schema = schema_, inputs, status] {
      auto out = std::make_shared<Findings>();
      out->schema = schema;
      const json::value* was = inputs->first.is_null() ? nullptr : &inputs->first;
      schema->validate(inputs->second, {.old = was, .status = status, .warnings = &out->warnings},
                       &out->errors);
      return out;
    };
    Error waits = side.defer(kind_.qualified_resource(), key_of(before, object, status), job);
    errors->forbidden("", waits.message);
  }

  const Scope& s_;
  const KindInfo& kind_;
  std::shared_ptr<const structural::Schema> schema_;
};

}  // namespace

Status write_custom_object(Scope& s, VerbFunction verb) {
  if (s.op.verb() == wire::Verb::Patch && s.op.patch_type() == wire::PatchType::Strategic &&
      s.subresource != "scale") {
    return Error(Code::kUnsupportedMediaType,
                 fmt::format("{} have no strategic merge patch; use a merge patch, a JSON patch or "
                             "apply",
                             s.kind->qualified_resource()));
  }
  if (text_of(s.op.api_version()).empty()) {
    if (const KindInfo* own = version_named(s, *s.kind, implied_version(s))) s.kind = own;
  }
  auto schema = s.env.definitions->schema_of(s, *s.kind);
  if (!schema) return schema.error();
  CustomObjectWrite write(s, *std::move(schema));
  s.custom = &write;
  Status done = verb(s);
  s.custom = nullptr;
  return done;
}

const KindInfo& stored_as(const Scope& s, const Draft& draft) {
  const KindInfo& kind = *draft.kind;
  if (!kind.custom) return kind;
  if (!kind.custom->conversion) return s.env.ports.kinds.storage_version(kind);
  if (custom_write(s, kind) != nullptr || !draft.before) return kind;
  // A delete changes the metadata alone, which needs no conversion.
  const KindInfo* written = version_named(s, kind, draft.before.object(kind).api_version());
  return written != nullptr ? *written : kind;
}

Result<Payload> in_request_version(const Scope& s, const Stored& stored) {
  const KindInfo& kind = *s.kind;
  if (!kind.custom || !kind.custom->conversion) return stored.bytes;
  std::string written = stored.object(kind).api_version();
  if (written == kind.api_version()) return stored.bytes;
  if (!can_convert(s)) {
    // A read names no version, and takes the object as it is.
    if (s.custom == nullptr) return stored.bytes;
    return Error(Code::kBadRequest,
                 fmt::format("the object is stored as {}; write it in that version, or through "
                             "the Kubernetes API (kubectl), which converts it",
                             written));
  }
  auto converted = conversion_in(bytes_of(s.op.converted_old()), kind, stored.revision);
  if (!converted) return request_conversion(s, stored.bytes, kind);
  return converted->payload();
}

Result<Buffer> encode_draft(const Scope& s, const Draft& draft) {
  const KindInfo& kind = stored_as(s, draft);
  if (kind.custom && kind.version != draft.kind->version && custom_write(s, *draft.kind) != nullptr)
    return encode_pruned(s, kind, draft.now);
  if (!kind.custom || kind.stored || custom_write(s, kind) == nullptr || !can_convert(s))
    return codec::from_value(kind, draft.now, nullptr);
  const KindInfo& storage = s.env.ports.kinds.storage_version(kind);
  json::object metadata = object_in(draft.now, "metadata");
  Revision revision = draft.before ? draft.before.revision : Revision();
  auto converted = conversion_in(bytes_of(s.op.converted_new()), storage, revision);
  if (!converted) {
    json::value result = draft.now;
    if (!draft.before) result.at("metadata").as_object().erase("resourceVersion");
    Result<Buffer> bytes = codec::from_value(kind, result, nullptr);
    if (!bytes) return bytes;
    return request_conversion(s, Payload(*std::move(bytes)), storage);
  }
  // This run of the write has its own uid, name and times.
  json::value result = codec::to_value(storage, converted->bytes(), s.memory);
  for (const char* key : {"labels", "annotations"})
    kinds::carry(object_in(result, "metadata"), metadata, key);
  result.as_object()["metadata"] = std::move(metadata);
  return codec::from_value(storage, result, nullptr);
}

void add_new_warnings(const Scope& s, const std::vector<std::string>& warnings) {
  std::vector<std::string>& all = s.out->warnings;
  for (const std::string& warning : warnings) {
    if (std::ranges::find(all, warning) == all.end()) all.push_back(warning);
  }
}

}  // namespace kubus::store
