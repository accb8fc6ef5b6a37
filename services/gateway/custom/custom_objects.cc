#include "services/gateway/custom/custom_objects.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/schema/custom_info.h"

namespace kubus::gateway {
namespace {

namespace json = boost::json;

// Other writers can change the object during each conversion.
constexpr int kMaxConversionsOfWrite = 16;

const structural::Schema* schema_in(const Definitions::Schemas& schemas,
                                    const std::string& version) {
  auto found = schemas.by_version.find(version);
  return found == schemas.by_version.end() ? nullptr : found->second.get();
}

// Returns the object in its own version, under the current schema.
json::value with_current_defaults(const Object& object, const schema::KindInfo& kind,
                                  const Definitions::Schemas& schemas) {
  json::value value = codec::to_value(kind, object.bytes());
  std::string version = object.api_version();
  value.as_object()["apiVersion"] = version;
  value.as_object()["kind"] = kind.kind;
  const structural::Schema* schema = schema_in(schemas, version);
  // A malformed embedded resource stays, so that the object can be read and repaired.
  if (schema != nullptr && schema->prune(value, nullptr)) schema->fill_defaults(value);
  return value;
}

// `value` has the fields of the version of `kind`, whatever its apiVersion says.
Status replace_object(json::value value, const schema::KindInfo& kind,
                      const Definitions::Schemas& schemas, Object* object) {
  std::string version = kind.api_version();
  value.as_object()["apiVersion"] = version;
  const structural::Schema* schema = schema_in(schemas, version);
  Status pruned = schema != nullptr && object->api_version() != version
                      ? schema->prune(value, nullptr)
                      : Status();
  Result<Buffer> bytes = pruned ? codec::from_value(kind, value, nullptr) : pruned.error();
  if (!bytes) {
    return Error(Code::kInternal, fmt::format("{} can't be converted to {}: {}",
                                              object->key().str(), version, bytes.error().message));
  }
  *object = Object::trusted(kind, Payload(*std::move(bytes)));
  return {};
}

}  // namespace

bool is_shown_as_stored(const Object& object, const schema::KindInfo& kind) {
  return !kind.custom || (object.revision() > kind.custom->revision.get() &&
                          object.api_version() == kind.api_version());
}

bool matches_fields(const selectors::FieldSelector& fields, const Object& object) {
  std::optional<std::string> text;
  return fields.matches([&](std::string_view path) -> std::optional<std::string_view> {
    text = object.field(path);
    return text;
  });
}

void CustomObjects::show(const schema::KindInfo& kind, std::vector<Object> objects, Done done) {
  if (std::ranges::all_of(objects, [&](const Object& o) { return is_shown_as_stored(o, kind); }))
    return done(std::move(objects));
  definitions_.schemas(kind, [this, &kind, objects = std::move(objects),
                              done = std::move(done)](const auto& schemas) {
    if (!schemas) return done(schemas.error());
    show_with(kind, *schemas, objects, done);
  });
}

void CustomObjects::show_with(const schema::KindInfo& kind,
                              const std::shared_ptr<const Definitions::Schemas>& schemas,
                              std::vector<Object> objects, const Done& done) {
  // A watch or a long list can outlast a change of the strategy.
  const schema::KindInfo* latest = ports_.kinds.by_kind(kind.group, kind.version, kind.kind);
  if (latest == nullptr || !latest->custom) latest = &kind;
  json::array foreign;
  std::vector<size_t> places;
  for (size_t i = 0; i < objects.size(); ++i) {
    if (is_shown_as_stored(objects[i], kind)) continue;
    json::value value = with_current_defaults(objects[i], kind, *schemas);
    if (latest->custom->conversion && objects[i].api_version() != kind.api_version()) {
      foreign.push_back(std::move(value));
      places.push_back(i);
    } else if (Status s = replace_object(std::move(value), kind, *schemas, &objects[i]); !s) {
      return done(s.error());
    }
  }
  if (foreign.empty()) return done(std::move(objects));
  auto merge = [&kind, schemas, places, done,
                objects = std::move(objects)](Result<json::array> converted) mutable {
    if (!converted) return done(converted.error());
    for (size_t i = 0; i < places.size(); ++i) {
      Status s = replace_object(std::move((*converted)[i]), kind, *schemas, &objects[places[i]]);
      if (!s) return done(s.error());
    }
    done(std::move(objects));
  };
  conversions_.convert(std::move(foreign), *latest, std::move(merge));
}

void CustomObjects::select(const Format& format, const selectors::FieldSelector& fields,
                           std::vector<Object> objects, const Done& done) {
  if (format.shape == Shape::kPartial && fields.everything()) return done(std::move(objects));
  show(*format.kind, std::move(objects), [fields, done](Result<std::vector<Object>> shown) {
    if (shown) std::erase_if(*shown, [&](const Object& o) { return !matches_fields(fields, o); });
    done(std::move(shown));
  });
}

struct CustomObjects::Write {
  wire::RequestT request;
  const schema::KindInfo* kind = nullptr;
  std::function<void(Result<kit::Answer>)> done;
  int conversions = 0;
};

void CustomObjects::call(wire::RequestT request, const schema::KindInfo& kind,
                         std::function<void(Result<kit::Answer>)> done) {
  if (!kind.custom || !kind.custom->conversion)
    return client_.call(std::move(request), std::move(done));
  send(std::make_shared<Write>(Write{std::move(request), &kind, std::move(done)}));
}

void CustomObjects::send(const std::shared_ptr<Write>& write) {
  client_.call(write->request, lifetime_.bind([this, write](Result<kit::Answer> answer) {
    if (!answer || text_of(answer->outcome().convert_to()).empty())
      return write->done(std::move(answer));
    if (++write->conversions <= kMaxConversionsOfWrite) return convert_for(write, *answer);
    write->done(Error(Code::kConflict, "the object was modified during each conversion; retry"));
  }));
}

void CustomObjects::convert_for(const std::shared_ptr<Write>& write, const kit::Answer& answer) {
  const schema::KindInfo* to =
      ports_.kinds.by_api_version(text_of(answer.outcome().convert_to()), write->kind->kind);
  const auto* bytes = answer.outcome().object();
  std::optional<Object> object;
  if (bytes != nullptr)
    object = Object::from(*write->kind, answer.payload().part({bytes->data(), bytes->size()}));
  if (to == nullptr || !object)
    return write->done(Error(Code::kConflict, "the definition has just changed; retry"));
  show(*to, {*object}, [this, write, to](const Result<std::vector<Object>>& shown) {
    if (!shown) return write->done(shown.error());
    wire::OperationT& op = *write->request.operations[0];
    op.converted_new.clear();
    ByteView converted = shown->front().bytes();
    auto& field = to->version == write->kind->version ? op.converted_old : op.converted_new;
    field.assign(converted.begin(), converted.end());
    send(write);
  });
}

}  // namespace kubus::gateway
