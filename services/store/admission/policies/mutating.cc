// The mutations of a MutatingAdmissionPolicy.
#include <fmt/format.h>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/patch/managers.h"
#include "schemas/lib/patch/patch.h"
#include "services/store/admission/policies/effects.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::policies {
namespace {

// Returns the work of copying, merging and checking a value.
uint64_t work_of_patching(const json::value& value) {
  uint64_t work = 30 + (value.is_string() ? value.get_string().size() / 32 : 0);
  if (const json::array* list = value.if_array()) {
    for (const json::value& element : *list) work += work_of_patching(element);
  } else if (const json::object* members = value.if_object()) {
    for (const auto& member : *members) work += work_of_patching(member.value());
  }
  return work;
}

// Returns a message if a created object isn't named after its place, as Object.spec.template is.
// `expected` is empty outside of objects. The value was converted to JSON, so it is bounded.
std::string misnamed_object(const cel::Value& value, std::string expected) {
  bool created = value.is(cel::Kind::kObject) && value.type_name() != "JSONPatch";
  if (created && expected.empty()) expected = value.type_name();
  if (created && value.type_name() != expected)
    return fmt::format(
        "type mismatch: unexpected type name \"{}\", expected \"{}\", which matches field name "
        "path from root Object type",
        value.type_name(), expected);
  if (!value.is(cel::Kind::kList) && !value.is(cel::Kind::kObject)) return "";
  for (size_t i = 0; i < value.size(); ++i) {
    std::string wrong = misnamed_object(
        value.at(i), created ? fmt::format("{}.{}", expected, value.key_at(i).text()) : expected);
    if (!wrong.empty()) return wrong;
  }
  return "";
}

// Collects the fields that a merge would replace as a whole: their other content would be lost.
void find_atomic_fields(const schema::TypeInfo& type, const json::value& applied,
                        const std::string& path, std::vector<std::string>* out) {
  if (!applied.is_object()) return;
  for (const auto& [key, value] : applied.get_object()) {
    const schema::FieldInfo* field = type.find(key);
    if (field == nullptr) field = type.others;
    if (field == nullptr || !value.is_structured()) continue;
    std::string here = fmt::format("{}.{}", path, std::string_view(key));
    if (value.is_array() ? field->list_type == schema::ListType::kAtomic : field->map_atomic) {
      out->push_back(std::move(here));
    } else if (field->kind == schema::ValueKind::kTable && !field->is_map) {
      find_atomic_fields(*field->type, value, here, out);
      for (size_t i = 0; value.is_array() && i < value.get_array().size(); ++i)
        find_atomic_fields(*field->type, value.get_array()[i], fmt::format("{}[{}]", here, i), out);
    }
  }
}

Result<json::value> merged_with(const json::value& object, const json::value& applied,
                                const schema::TypeInfo* type) {
  if (type == nullptr) {
    json::value out = object;
    patch::merge_patch(out, applied);
    return out;
  }
  std::vector<std::string> atomic;
  find_atomic_fields(*type, applied, "", &atomic);
  if (atomic.empty()) return patch::merge_applied(*type, object, applied);
  return Error(Code::kInvalid, fmt::format("error applying patch: invalid ApplyConfiguration: may "
                                           "not mutate atomic arrays, maps or structs: {}",
                                           fmt::join(atomic, ", ")));
}

Result<json::value> patched_with(json::value object, const json::value& operations) {
  bool test_failed = false;
  Status patched = patch::json_patch(object, operations, &test_failed);
  // A failed test is how a patch says that it doesn't apply.
  if (!patched && !test_failed) return patched.error();
  if (!object.is_object()) return Error(Code::kInvalid, "JSON patch: the result is not an object");
  return object;
}

// Checks the fields of a built-in kind, and fills its defaults for the next mutation.
Status complete_mutated(const schema::KindInfo* kind, json::value* object) {
  if (kind == nullptr || kind->custom) return {};
  std::vector<codec::Problem> unknown;
  auto bytes = codec::from_value(*kind, *object, &unknown);
  if (!bytes)
    return Error(Code::kInvalid, fmt::format("error applying patch: {}", bytes.error().message));
  if (!unknown.empty())
    return Error(Code::kInvalid, fmt::format("error applying patch: {}", unknown[0].message));
  *object = codec::to_value(*kind, *bytes);
  kinds::fill_defaults(*kind, object->get_object());
  object->get_object()["apiVersion"] = kind->api_version();
  object->get_object()["kind"] = kind->kind;
  return {};
}

Result<json::value> mutated_by(Session& session, const cel::Value& change,
                               const json::value& object, const schema::TypeInfo* type) {
  constexpr size_t kSmallChange = 16 << 10, kLargestChange = 3 << 20;
  std::optional<json::value> value = change.to_json(kSmallChange);
  if (!value && session.spend(kLargestChange)) value = change.to_json(kLargestChange);
  if (!value)
    return Error(Code::kInvalid, "the result of the expression is too large, or is not JSON");
  if (!session.spend(work_of_patching(object) + work_of_patching(*value)))
    return Error(Code::kInvalid, "operation interrupted");
  if (std::string wrong = misnamed_object(change, ""); !wrong.empty())
    return Error(Code::kInvalid, wrong);
  auto out = value->is_array() ? patched_with(object, *value) : merged_with(object, *value, type);
  if (!out) return out;
  // `copy` can multiply the object.
  if (!session.spend(work_of_patching(*out))) return Error(Code::kInvalid, "operation interrupted");
  if (Status st = complete_mutated(session.review().body, &*out); !st) return st.error();
  return out;
}

}  // namespace

void mutate(Session& session, const CompiledPolicy& policy, const json::value& params,
            const schema::TypeInfo* type, Effects* effects) {
  auto fail = [&](const Error& error) {
    effects->violations.push_back({.message = error.message, .error = true});
  };
  auto current = [&]() -> const json::value& {
    return effects->object.is_null() ? session.review().object : effects->object;
  };
  Result<bool> matches = Evaluation(session, policy, current(), params).matches();
  if (!matches) return fail(matches.error());
  if (!*matches || current().is_null()) return;
  effects->matched = true;
  for (const Expression& mutation : policy.mutations) {
    Evaluation evaluation(session, policy, current(), params);
    Result<cel::Value> change = evaluation.run(mutation);
    Result<json::value> next =
        change ? mutated_by(session, *change, current(), type) : change.error();
    if (next) {
      effects->object = *std::move(next);
    } else {
      fail(next.error());
    }
    if (session.interrupted()) return;
  }
}

}  // namespace kubus::store::policies
