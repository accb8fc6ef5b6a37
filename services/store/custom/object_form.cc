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
#include "services/common/kinds/admission/values.h"
#include "services/store/custom/definitions.h"
#include "services/store/custom/forms.h"
#include "services/store/errors/errors.h"
#include "services/store/kinds/meta.h"
#include "services/store/operation/open_kinds.h"
#include "services/store/operation/side_work.h"

namespace kubus::store {
namespace {

using schema::KindInfo;
using validation::FieldErrors;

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

bool can_convert(const Scope& s) {
  return s.caller.actor == "gateway" && !text_of(s.op.api_version()).empty();
}

// Returns the conversion in a request if it is that of the object at this revision.
std::optional<Object> conversion_in(ByteView field, const KindInfo& to, Revision revision) {
  auto object = field.empty() ? std::nullopt : Object::from(to, Payload::copy_of(field));
  bool fits = object && object->revision() == revision && object->api_version() == to.api_version();
  return fits ? object : std::nullopt;
}

Wait request_conversion(const Scope& s, Payload object, const KindInfo& to) {
  s.out->object = std::move(object);
  s.out->convert_to = to.api_version();
  return Wait::kConversion;
}

// Without a webhook, a conversion only drops the fields that the other version lacks.
Step encode_pruned(const Scope& s, const KindInfo& storage, Draft* draft) {
  std::shared_ptr<const structural::Schema> schema;
  if (Step step = s.env.definitions->schema_of(s, storage, &schema); !step) return step;
  json::value pruned(draft->now, s.memory);
  if (Status st = schema->prune(pruned, nullptr); !st) return st;
  return encode_into(storage, pruned, &draft->bytes);
}

Step encode_converted(const Scope& s, const KindInfo& storage, Draft* draft) {
  Revision revision = draft->before ? draft->before.revision : Revision();
  auto converted = conversion_in(bytes_of(s.op.converted_new()), storage, revision);
  if (!converted) {
    if (!draft->before) draft->now.at("metadata").as_object().erase("resourceVersion");
    if (Status st = encode_into(*draft->kind, draft->now, &draft->bytes); !st) return st;
    return request_conversion(s, Payload(std::move(draft->bytes)), storage);
  }
  // This run of the write has its own uid, name and times.
  json::object metadata = object_in(draft->now, "metadata");
  json::value result = codec::to_value(storage, converted->bytes(), s.memory);
  for (const char* key : {"labels", "annotations"})
    kinds::carry(object_in(result, "metadata"), metadata, key);
  result.as_object()["metadata"] = std::move(metadata);
  return encode_into(storage, result, &draft->bytes);
}

class CustomObjectForm final : public DefinedForm {
 public:
  CustomObjectForm(const Scope& s, std::shared_ptr<const structural::Schema> schema)
      : DefinedForm(s), kind_(*s.kind), schema_(std::move(schema)) {}

  Status conform(json::value& object, std::vector<codec::Problem>* problems) const override {
    return schema_->conform(object, problems);
  }

  Step adopt(Draft* draft) const override {
    if (kind_.custom->conversion &&
        draft->before.object(kind_).api_version() != kind_.api_version()) {
      Payload converted;
      if (Step step = in_request_version(s_, draft->before, &converted); !step) return step;
      draft->old = codec::to_value(kind_, converted.view(), s_.memory);
    }
    // What a newer schema finds malformed must not prevent the write that repairs it.
    if (!conform(draft->old, nullptr)) schema_->fill_defaults(draft->old);
    return {};
  }

  Status prepare_applied(json::value& applied, std::vector<codec::Problem>*) const override {
    return schema_->check_applied(applied);
  }
  std::shared_ptr<const structural::Schema> defined_schema() const override { return schema_; }

  const KindInfo& stored_as(const Scope& s, const Draft& draft) const override {
    return kind_.custom->conversion ? kind_ : KindForm::stored_as(s, draft);
  }

  Step encode(const Scope& s, Draft* draft) const override {
    const KindInfo& version = stored_as(s, *draft);
    if (version.version != kind_.version) return encode_pruned(s, version, draft);
    if (version.stored || !can_convert(s)) return KindForm::encode(s, draft);
    return encode_converted(s, registry_of(s, kind_).storage_version(kind_), draft);
  }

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
                               name, registry_of(s_, kind_).storage_version(kind_).api_version()));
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

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    report({.warnings = kinds::finalizer_warnings(before, object)}, errors);
    check(before, typed(object), false, errors);
    if (kind_.number < schema::kFirstCustomNumber && errors->empty() && !wait_)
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
    wait_ = side.defer(kind_.qualified_resource(), key_of(before, object, status), job);
  }

  const KindInfo& kind_;
  std::shared_ptr<const structural::Schema> schema_;
};

}  // namespace

Step choose_form(Scope& s, std::unique_ptr<KindForm>* form) {
  if (*s.kind == definition_kind()) *form = definition_form(s);
  if (!s.kind->custom) return {};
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
  std::shared_ptr<const structural::Schema> schema;
  if (Step step = s.env.definitions->schema_of(s, *s.kind, &schema); !step) return step;
  *form = std::make_unique<CustomObjectForm>(s, std::move(schema));
  return {};
}

Step in_request_version(const Scope& s, const Stored& stored, Payload* object) {
  *object = stored.bytes;
  const KindInfo& kind = *s.kind;
  if (!kind.custom || !kind.custom->conversion) return {};
  std::string written = stored.object(kind).api_version();
  if (written == kind.api_version()) return {};
  if (!can_convert(s)) {
    // A read names no version, and takes the object as it is.
    if (s.form == nullptr) return {};
    return Error(Code::kBadRequest,
                 fmt::format("the object is stored as {}; write it in that version, or through "
                             "the Kubernetes API (kubectl), which converts it",
                             written));
  }
  auto converted = conversion_in(bytes_of(s.op.converted_old()), kind, stored.revision);
  if (!converted) return request_conversion(s, stored.bytes, kind);
  *object = converted->payload();
  return {};
}

void DefinedForm::prepare_status(kinds::Context&, const json::object& before,
                                 json::object& after) const {
  for (const char* key : {"labels", "annotations", "finalizers"})
    kinds::carry(object_in(before, "metadata"), make_object(after, "metadata"), key);
}

void DefinedForm::report(const Findings& findings, FieldErrors* errors) const {
  for (const Cause& cause : findings.errors.causes()) errors->add(cause);
  std::vector<std::string>& all = s_.out->warnings;
  for (const std::string& warning : findings.warnings) {
    if (std::ranges::find(all, warning) == all.end()) all.push_back(warning);
  }
}

}  // namespace kubus::store
