#include "services/store/state/event_builder.h"

#include "bus/pruned.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/schema/registry.h"
#include "services/store/state/selections.h"

namespace kubus::store {
namespace {

using flatbuffers::FlatBufferBuilder;
using flatbuffers::Offset;
using Text = Offset<flatbuffers::String>;

constexpr size_t kMaxChanged = 64;

Text text(FlatBufferBuilder& b, std::string_view s) {
  return s.empty() ? Text() : b.CreateString(s.data(), s.size());
}

Offset<flatbuffers::Vector<uint8_t>> nested(FlatBufferBuilder& b, ByteView bytes) {
  if (bytes.empty()) return {};
  b.ForceVectorAlignment(bytes.size(), 1, 8);
  return b.CreateVector(bytes.data(), bytes.size());
}

Offset<wire::Cause> cause(FlatBufferBuilder& b, const Origin& origin) {
  if (origin.cause_revisions.empty() && origin.trigger == 0) return {};
  auto revisions = origin.cause_revisions.empty() ? Offset<flatbuffers::Vector<uint64_t>>()
                                                  : b.CreateVector(origin.cause_revisions);
  return wire::CreateCause(b, revisions, static_cast<wire::Trigger>(origin.trigger));
}

Offset<flatbuffers::Vector<Text>> changed(FlatBufferBuilder& b,
                                          std::span<const std::string> paths) {
  if (paths.empty()) return {};
  std::vector<Text> texts;
  texts.reserve(std::min(paths.size(), kMaxChanged + 1));
  for (const std::string& path : paths.first(std::min(paths.size(), kMaxChanged)))
    texts.push_back(b.CreateString(path));
  if (paths.size() > kMaxChanged) texts.push_back(b.CreateString("…"));
  return b.CreateVector(texts);
}

Offset<flatbuffers::Vector<Offset<wire::Label>>> labels(
    FlatBufferBuilder& b, const std::vector<BeforeChange::Field>& fields) {
  std::vector<Offset<wire::Label>> out;
  out.reserve(fields.size());
  for (const auto& f : fields)
    out.push_back(wire::CreateLabel(b, b.CreateString(f.key), b.CreateString(f.value)));
  return b.CreateVector(out);
}

Offset<flatbuffers::Vector<Offset<wire::Mutation>>> mutations_of(FlatBufferBuilder& b,
                                                                 const Change& change) {
  if (change.mutations.empty()) return {};
  std::vector<Offset<wire::Mutation>> out;
  for (const Mutation& m : change.mutations) {
    auto by = text(b, m.by);
    out.push_back(wire::CreateMutation(b, by, changed(b, m.paths)));
  }
  return b.CreateVector(out);
}

Offset<wire::Before> before(FlatBufferBuilder& b, const BeforeChange* old) {
  if (old == nullptr) return {};
  auto old_labels = labels(b, old->labels);
  auto fields = labels(b, old->fields);
  return wire::CreateBefore(b, old->labels_changed, old_labels, fields);
}

// Returns what a selection's followers get of the event's object.
Offset<flatbuffers::Vector<uint8_t>> selected(FlatBufferBuilder& b, const SelectionRule& rule,
                                              const wire::Event& event) {
  if (event.object() == nullptr) return {};
  ByteView bytes(event.object()->data(), event.object()->size());
  if (rule.slim == nullptr) return nested(b, bytes);
  const schema::KindInfo& kind = schema::builtin_kind(rule.group, rule.resource);
  return nested(b, rule.slim(Object::trusted(kind, Payload(bytes, nullptr))).bytes());
}

}  // namespace

ByteView build_event(FlatBufferBuilder* builder, const Change& c, const Origin& origin,
                     const EventLinks& links) {
  FlatBufferBuilder& b = *builder;
  b.Clear();
  auto object = c.kind->confidential ? nested(b, {}) : nested(b, c.object);
  auto metadata = nested(b, c.kind->confidential ? c.metadata : ByteView());
  auto actor = text(b, origin.actor), user = text(b, origin.user),
       request_id = text(b, origin.request_id);
  auto why = cause(b, origin);
  auto group = b.CreateString(c.kind->group), resource = b.CreateString(c.kind->resource);
  auto ns = b.CreateString(c.ns.data(), c.ns.size()),
       name = b.CreateString(c.name.data(), c.name.size());
  auto uid = text(b, c.uid);
  auto paths = changed(b, c.changed);
  auto old = before(b, c.before);
  auto mutations = mutations_of(b, c);
  auto source = text(b, origin.source);
  auto node = text(b, c.node), subresource = text(b, c.subresource), manager = text(b, c.manager);
  bool custom = c.kind->custom != nullptr;
  auto kind = text(b, custom ? c.kind->kind : std::string_view()),
       version = text(b, custom ? c.kind->version : std::string_view());
  wire::EventBuilder e(b);
  e.add_kind_number(custom ? c.kind->number : 0);
  e.add_kind(kind);
  e.add_kind_version(version);
  e.add_type(static_cast<wire::EventType>(c.type));
  e.add_revision(links.revision);
  e.add_time(links.time_ns);
  e.add_actor(actor);
  e.add_user(user);
  e.add_request_id(request_id);
  e.add_cause(why);
  e.add_group(group);
  e.add_resource(resource);
  e.add_namespace_(ns);
  e.add_name(name);
  e.add_uid(uid);
  e.add_object(object);
  e.add_metadata(metadata);
  e.add_changed(paths);
  e.add_before(old);
  e.add_previous_resource(links.resource);
  e.add_previous_namespace(links.ns);
  e.add_previous_object(links.object);
  e.add_previous_node(links.node);
  e.add_node(node);
  e.add_subresource(subresource);
  e.add_manager(manager);
  e.add_source(source);
  e.add_mutations(mutations);
  b.Finish(e.Finish());
  return {b.GetBufferPointer(), b.GetSize()};
}

Buffer without_object(ByteView event) {
  wire::EventT whole;
  flatbuffers::GetRoot<wire::Event>(event.data())->UnPackTo(&whole);
  whole.object.clear();
  FlatBufferBuilder b(512);
  b.Finish(wire::Event::Pack(b, &whole));
  return Buffer(b.GetBufferPointer(), b.GetBufferPointer() + b.GetSize());
}

void strip_objects(std::vector<Payload>* events) {
  for (Payload& event : *events) event = Payload(without_object(event.view()));
}

Buffer build_notice(ByteView event, std::string_view node, uint64_t previous_node) {
  const auto* of = flatbuffers::GetRoot<wire::Event>(event.data());
  FlatBufferBuilder b(256);
  auto copy = [&](const flatbuffers::String* s) { return b.CreateString(s->data(), s->size()); };
  auto group = copy(of->group()), resource = copy(of->resource());
  auto ns = copy(of->namespace_()), name = copy(of->name());
  auto to = b.CreateString(node.data(), node.size());
  const auto* rule = selection_of(of->group()->string_view(), of->resource()->string_view());
  bool in_selection = rule != nullptr && rule->lane == node;
  auto object = in_selection ? selected(b, *rule, *of) : nested(b, {});
  auto purged = in_selection && bus::is_pruned(*of) ? b.CreateVectorOfStrings({""}) : 0;
  wire::EventBuilder e(b);
  e.add_type(in_selection ? of->type() : wire::EventType::Notice);
  e.add_object(object);
  e.add_purged(purged);
  e.add_revision(of->revision());
  e.add_time(of->time());
  e.add_group(group);
  e.add_resource(resource);
  e.add_namespace_(ns);
  e.add_name(name);
  e.add_previous_node(previous_node);
  e.add_node(to);
  b.Finish(e.Finish());
  return Buffer(b.GetBufferPointer(), b.GetBufferPointer() + b.GetSize());
}

}  // namespace kubus::store
