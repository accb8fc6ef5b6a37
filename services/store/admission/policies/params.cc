#include "services/store/admission/policies/params.h"

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/selectors/selectors.h"
#include "schemas/lib/versions/convert.h"

namespace kubus::store::policies {
namespace {

// They are copied within the turn.
constexpr size_t kMaxParams = 1000, kMaxParamBytes = 16 << 20;

Object owned_copy(const Stored& stored, const schema::KindInfo& kind) {
  return Object::trusted(kind, Payload::copy_of(stored.bytes.view()));
}

Status select_params(const View& view, const schema::KindInfo& kind, const json::value& selector,
                     std::string_view ns, std::vector<Object>* out) {
  auto labels = selectors::LabelSelector::from_value(selector);
  if (!labels) return labels.error();
  ListQuery query{.kind = &kind,
                  .ns = kind.namespaced ? std::optional<std::string>(ns) : std::nullopt};
  query.filter = [&](const Stored& stored) {
    Object object = stored.object(kind);
    return labels->matches([&](std::string_view key) { return object.label(key); });
  };
  size_t bytes = 0;
  do {
    ListPage page;
    if (Status st = view.list(query, &page); !st) return st;
    for (const Stored& stored : page.items) {
      bytes += stored.bytes.size();
      out->push_back(owned_copy(stored, kind));
    }
    if (out->size() > kMaxParams || bytes > kMaxParamBytes)
      return Error(Code::kInvalid, "paramRef.selector matches more than 1000 objects or 16 MiB");
    query.token = std::move(page.token);
  } while (!query.token.empty());
  return {};
}

}  // namespace

const schema::KindInfo* param_kind_of(const json::object& spec, const schema::Registry& kinds) {
  const json::object& named = object_in(spec, "paramKind");
  const schema::KindInfo* kind =
      kinds.by_api_version(text_in(named, "apiVersion"), text_in(named, "kind"));
  const schema::KindInfo* stored = kind ? kinds.by_resource(kind->group, kind->resource) : nullptr;
  return stored != nullptr && stored->stored && *stored == *kind ? kind : nullptr;
}

Result<std::vector<Object>> find_params(const Scope& s, const schema::KindInfo& version,
                                        const json::object& ref, std::string_view ns) {
  const schema::KindInfo& kind = *s.env.ports.kinds.by_number(version.number);
  if (std::string_view given = text_in(ref, "namespace"); !given.empty()) {
    if (!kind.namespaced)
      return Error(Code::kInvalid,
                   "paramRef.namespace must not be provided for a cluster-scoped `paramKind`");
    ns = given;
  }
  if (kind.namespaced && ns.empty())
    return Error(
        Code::kInvalid,
        "cannot use namespaced paramRef in policy binding that matches cluster-scoped resources");
  std::vector<Object> out;
  if (ref.contains("selector")) {
    if (Status st = select_params(s.view(), kind, ref.at("selector"), ns, &out); !st)
      return st.error();
  } else if (Stored found = s.find(kind, kind.namespaced ? ns : "", text_in(ref, "name"))) {
    out.push_back(owned_copy(found, kind));
  }
  if (out.empty() && text_in(ref, "parameterNotFoundAction") == "Deny")
    return Error(Code::kInvalid,
                 "no params found for policy binding with `Deny` parameterNotFoundAction");
  return out;
}

json::value param_value(const Object& param, const schema::KindInfo& version) {
  json::value out = codec::to_value(param.kind(), param.bytes());
  if (!version.custom && version.api_version() != param.kind().api_version())
    versions::convert(&out.get_object(), param.kind(), version);
  out.get_object()["apiVersion"] = version.api_version();
  out.get_object()["kind"] = version.kind;
  return out;
}

}  // namespace kubus::store::policies
