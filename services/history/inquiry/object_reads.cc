#include "services/history/inquiry/object_reads.h"

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/schema/late_kinds.h"

namespace kubus::inquiry {
namespace {

wire::RequestT read_request(wire::Verb verb, const Selection& s, Revision revision) {
  wire::RequestT request;
  auto op = std::make_unique<wire::OperationT>();
  op->verb = verb;
  op->group = s.kind->group;
  op->resource = s.kind->resource;
  op->namespace_ = s.ns;
  op->revision = revision.value();
  if (revision) op->match = wire::ListMatch::Exact;
  request.operations.push_back(std::move(op));
  return request;
}

Result<std::vector<Object>> read_names(Source& source, const Selection& s, Revision revision) {
  std::vector<Object> out;
  for (const std::string& name : s.names) {
    wire::RequestT request = read_request(wire::Verb::Get, s, revision);
    request.operations[0]->name = name;
    auto answer = source.call(std::move(request));
    if (!answer) return answer.error();
    auto object = object_in(*answer, *s.kind, answer->outcome().object());
    if (!object) return object.error();
    out.push_back(*std::move(object));
  }
  return out;
}

// Whether a cluster without the kind counts as one without such objects.
bool may_be_unknown(const schema::KindInfo& kind) {
  constexpr uint16_t kLocalSnapshot = 197;  // the first kind that 0.3.0 lacks
  return schema::is_late_gateway_kind(kind) ||
         (kind.number >= kLocalSnapshot && kind.number < schema::kFirstCustomNumber);
}

}  // namespace

Result<Object> object_in(const kit::Answer& answer, const schema::KindInfo& kind,
                         const flatbuffers::Vector<uint8_t>* bytes) {
  auto object = bytes ? Object::from(kind, answer.payload().part({bytes->data(), bytes->size()}))
                      : std::nullopt;
  if (!object)
    return Error(Code::kInternal, "the store sent a malformed object of " + kind.resource);
  return *std::move(object);
}

std::string display_name(const schema::KindInfo& kind, std::string_view name) {
  return kind.singular + (kind.group.empty() ? "" : "." + kind.group) + "/" + printable(name);
}

Result<Object> read_object(Source& source, const ObjectKey& key) {
  auto objects = read_names(source, {key.kind, key.ns, {key.name}}, Revision());
  if (!objects) return objects.error();
  return std::move(objects->front());
}

Result<std::vector<Object>> read_objects(Source& source, const Selection& s,
                                         const std::string& labels, const std::string& fields,
                                         Revision revision) {
  if (!s.names.empty()) return read_names(source, s, revision);
  std::vector<Object> out;
  std::string token;
  do {
    wire::RequestT request = read_request(wire::Verb::List, s, revision);
    request.operations[0]->label_selector = labels;
    request.operations[0]->field_selector = fields;
    request.operations[0]->continue_token = token;
    auto answer = source.call(std::move(request));
    if (!answer && answer.error().code == Code::kNotFound && may_be_unknown(*s.kind))
      break;  // a cluster of 0.3.0
    if (!answer) return answer.error();
    const auto* items = answer->outcome().items();
    for (size_t i = 0; items && i < items->size(); ++i) {
      // A malformed object must not hide the others.
      if (auto object = object_in(*answer, *s.kind, items->Get(i)->bytes()))
        out.push_back(*std::move(object));
    }
    token = answer->outcome().continue_token() ? answer->outcome().continue_token()->str() : "";
  } while (!token.empty());
  return out;
}

Result<Object> read_version(Source& source, const ObjectKey& key, Revision at) {
  const auto found = read_objects(source, {key.kind, key.ns, {key.name}}, "", "", at);
  if (!found && found.error().code == Code::kNotFound) return Object();
  return found ? Result<Object>(found->front()) : found.error();
}

}  // namespace kubus::inquiry
