#include "cli/output/request_json.h"

#include <boost/json.hpp>

#include "schemas/bus/table_patches.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::cli {
namespace {

namespace json = boost::json;
using Texts = flatbuffers::Vector<flatbuffers::Offset<flatbuffers::String>>;

constexpr int64_t kMicrosPerMilli = 1'000, kNsPerMicro = 1'000;

// Builds an object without empty, zero and false members.
class Filler {
 public:
  Filler& put(std::string_view key, const flatbuffers::String* s) {
    if (!text_of(s).empty()) out_[key] = text_of(s);
    return *this;
  }
  Filler& put(std::string_view key, const Texts* list) {
    if (list == nullptr || list->size() == 0) return *this;
    json::array items;
    for (const auto* s : *list) items.push_back(json::value(text_of(s)));
    out_[key] = std::move(items);
    return *this;
  }
  Filler& number(std::string_view key, uint64_t n) {
    if (n != 0) out_[key] = n;
    return *this;
  }
  Filler& flag(std::string_view key, bool on) {
    if (on) out_[key] = true;
    return *this;
  }
  // Omits the first enumerator, which is the default.
  Filler& word(std::string_view key, const char* name, bool is_first) {
    if (!is_first) out_[key] = name;
    return *this;
  }
  Filler& time(std::string_view key, int64_t micros) {
    if (micros != 0) out_[key] = codec::format_micro_time(micros);
    return *this;
  }
  Filler& set(std::string_view key, json::value v) {
    out_[key] = std::move(v);
    return *this;
  }
  json::object take() { return std::move(out_); }

 private:
  json::object out_;
};

json::array numbers_of(const flatbuffers::Vector<uint64_t>* list) {
  json::array out;
  for (size_t i = 0; list != nullptr && i < list->size(); ++i) out.push_back(list->Get(i));
  return out;
}

json::object lane_of(const wire::Lane& lane) {
  return Filler()
      .put("group", lane.group())
      .put("resource", lane.resource())
      .put("namespace", lane.namespace_())
      .put("name", lane.name())
      .put("node", lane.node())
      .take();
}

json::object connect_of(const wire::Connect& c) {
  Filler out;
  out.put("container", c.container()).put("command", c.command()).flag("in", c.in());
  out.flag("out", c.out()).flag("err", c.err()).flag("tty", c.tty()).flag("follow", c.follow());
  out.flag("previous", c.previous()).flag("timestamps", c.timestamps());
  if (c.tail_lines()) out.set("tailLines", *c.tail_lines());
  if (c.limit_bytes()) out.set("limitBytes", *c.limit_bytes());
  out.time("since", c.since() / kNsPerMicro);
  return out.number("port", static_cast<uint64_t>(c.port())).take();
}

json::value patch_of(const wire::Operation& op, const schema::Registry& kinds, bool with_secrets) {
  const schema::KindInfo* kind = kind_of(op, kinds);
  if (wire::has_table_patch(op)) {
    if (kind == nullptr) return nullptr;
    auto merge = wire::merge_in(op, *body_kind_of(op, kinds));
    return merge ? *std::move(merge) : json::value();
  }
  ByteView bytes{op.patch()->data(), op.patch()->size()};
  if (kind != nullptr && kind->confidential && !with_secrets)
    return json::object{{"bytes", bytes.size()}};
  boost::system::error_code failed;
  json::value value = json::parse(as_text(bytes), failed);
  return failed ? json::value(as_text(bytes)) : value;
}

// The fields that select objects.
void put_target(const wire::Operation& op, Filler* out) {
  out->set("verb", wire::EnumNameVerb(op.verb()))
      .put("group", op.group())
      .put("resource", op.resource())
      .put("namespace", op.namespace_())
      .put("name", op.name())
      .put("subresource", op.subresource())
      .put("labelSelector", op.label_selector())
      .put("fieldSelector", op.field_selector())
      .number("limit", op.limit())
      .put("continueToken", op.continue_token())
      .number("revision", op.revision())
      .word("match", wire::EnumNameListMatch(op.match()), op.match() == wire::ListMatch::Unset)
      .time("atTime", op.at_time() / kNsPerMicro);
  if (op.lane() != nullptr) out->set("lane", lane_of(*op.lane()));
  out->number("after", op.after());
  if (op.revisions() != nullptr) out->set("revisions", numbers_of(op.revisions()));
  out->flag("backward", op.backward())
      .flag("forward", op.forward())
      .flag("withoutObjects", op.without_objects())
      .put("paths", wire::has_table_patch(op) ? nullptr : op.paths())
      .flag("withSecrets", op.with_secrets())
      .number("maxBytes", op.max_bytes());
}

json::object operation_json(const wire::Operation& op, const schema::Registry& kinds,
                            bool with_secrets) {
  Filler out;
  put_target(op, &out);
  const bool is_table = wire::has_table_patch(op);
  if (op.object() != nullptr && !is_table) {
    out.set("object", body_json(body_kind_of(op, kinds), {op.object()->data(), op.object()->size()},
                                with_secrets));
  }
  out.word("patchType", wire::EnumNamePatchType(op.patch_type()),
           op.patch_type() == wire::PatchType::None);
  if (op.patch() != nullptr || is_table) out.set("patch", patch_of(op, kinds, with_secrets));
  out.put("fieldManager", op.field_manager()).flag("force", op.force());
  out.word("fieldValidation", wire::EnumNameFieldValidation(op.field_validation()),
           op.field_validation() == wire::FieldValidation::Warn);
  out.put("preconditionUid", op.precondition_uid())
      .number("preconditionRevision", op.precondition_revision());
  out.word("propagation", wire::EnumNamePropagation(op.propagation()),
           op.propagation() == wire::Propagation::Default);
  if (op.grace_seconds()) out.set("graceSeconds", *op.grace_seconds());
  if (!op.return_object()) out.set("returnObject", false);
  out.put("problems", op.problems());
  if (op.connect() != nullptr) out.set("connect", connect_of(*op.connect()));
  return out.take();
}

json::object identity_of(const wire::Identity& i) {
  return Filler().put("user", i.user()).put("groups", i.groups()).put("uid", i.uid()).take();
}

}  // namespace

const schema::KindInfo* kind_of(const wire::Operation& op, const schema::Registry& kinds) {
  return kinds.by_resource(text_of(op.group()), text_of(op.resource()));
}

const schema::KindInfo* body_kind_of(const wire::Operation& op, const schema::Registry& kinds) {
  const schema::KindInfo* kind = kind_of(op, kinds);
  return kind ? &kind->body_of(text_of(op.subresource())) : nullptr;
}

json::value body_json(const schema::KindInfo* kind, ByteView bytes, bool with_secrets) {
  if (kind == nullptr || bytes.empty() || !codec::verify(*kind, bytes))
    return json::object{{"bytes", bytes.size()}};
  json::value whole = codec::to_value(*kind, bytes);
  json::object out{{"apiVersion", kind->api_version()}, {"kind", kind->kind}};
  for (auto& member : whole.as_object()) {
    if (!kind->confidential || with_secrets || member.key() == "metadata")
      out[member.key()] = std::move(member.value());
  }
  return out;
}

json::object request_json(const wire::Request& r, const schema::Registry& kinds,
                          bool with_secrets) {
  Filler out;
  out.put("id", r.id())
      .time("deadline", r.deadline_ms() * kMicrosPerMilli)
      .number("minRevision", r.min_revision())
      .flag("dryRun", r.dry_run())
      .put("source", r.source())
      .put("lease", r.lease())
      .number("epoch", r.epoch())
      .flag("atomic", r.atomic());
  if (r.on_behalf_of() != nullptr) out.set("onBehalfOf", identity_of(*r.on_behalf_of()));
  if (r.cause() != nullptr) {
    out.set("cause", json::object{{"trigger", wire::EnumNameTrigger(r.cause()->trigger())},
                                  {"revisions", numbers_of(r.cause()->revisions())}});
  }
  json::array operations;
  for (size_t i = 0; r.operations() != nullptr && i < r.operations()->size(); ++i)
    operations.push_back(operation_json(*r.operations()->Get(i), kinds, with_secrets));
  return out.set("operations", std::move(operations)).take();
}

}  // namespace kubus::cli
