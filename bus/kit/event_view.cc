#include "bus/kit/feed.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/schema/custom_info.h"

namespace kubus::kit {
namespace {

// The event may have overtaken that of its definition, or be older than a change of the kind.
bool describes(const schema::KindInfo* kind, const wire::Event& e) {
  if (kind == nullptr || !kind->custom || kind->number != e.kind_number()) return false;
  bool same_form = !kind->custom->conversion || kind->version == text_of(e.kind_version());
  return same_form && kind->kind == text_of(e.kind()) &&
         kind->namespaced != text_of(e.namespace_()).empty();
}

bool is_well_formed_event(const Payload& payload) {
  flatbuffers::Verifier verifier(payload.data(), payload.size());
  return !payload.empty() && verifier.VerifyBuffer<wire::Event>(nullptr);
}

// Earlier releases recorded these texts as the client sent them. Returns a repaired copy of the
// event; nothing if all are UTF-8.
Buffer repaired_event(ByteView bytes) {
  const auto* e = flatbuffers::GetRoot<wire::Event>(bytes.data());
  Buffer copy;
  for (const auto* field : {e->name(), e->manager(), e->user(), e->request_id()}) {
    if (valid_utf8(text_of(field))) continue;
    if (copy.empty()) copy.assign(bytes.begin(), bytes.end());
    repair_utf8(
        {reinterpret_cast<char*>(copy.data()) + (field->Data() - bytes.data()), field->size()});
  }
  return copy;
}

}  // namespace

std::optional<EventView> EventView::from(Payload payload, const schema::Registry& kinds) {
  if (!is_well_formed_event(payload)) return std::nullopt;
  if (Buffer copy = repaired_event(payload.view()); !copy.empty()) {
    payload = Payload(std::move(copy));
    // In a forged event a text can overlap offsets.
    if (!is_well_formed_event(payload)) return std::nullopt;
  }
  EventView view;
  view.event_ = flatbuffers::GetRoot<wire::Event>(payload.data());
  const wire::Event& e = *view.event_;
  view.kind_ = kinds.ever_by_resource(text_of(e.group()), text_of(e.resource()));
  if (e.kind_number() >= schema::kFirstCustomNumber && !describes(view.kind_, e)) {
    view.kind_ = &schema::sketched_kind(e.kind_number(), text_of(e.group()),
                                        text_of(e.kind_version()), text_of(e.resource()),
                                        text_of(e.kind()), !text_of(e.namespace_()).empty());
  }
  view.payload_ = std::move(payload);
  return view;
}

Revision EventView::revision() const {
  return Revision(event_->revision());
}

Revision EventView::previous(const bus::LaneId& lane) const {
  switch (lane.form()) {
    case bus::LaneId::Form::kCluster:
      return Revision(event_->revision() ? event_->revision() - 1 : 0);
    case bus::LaneId::Form::kResource:
      return Revision(event_->previous_resource());
    case bus::LaneId::Form::kNamespace:
      return Revision(event_->previous_namespace());
    case bus::LaneId::Form::kObject:
      return Revision(event_->previous_object());
    case bus::LaneId::Form::kNode:
      return Revision(event_->previous_node());
  }
  return {};
}

std::optional<Object> EventView::object() const {
  if (!event_->object() || !kind_) return std::nullopt;
  return Object::from(*kind_, payload_.part({event_->object()->data(), event_->object()->size()}));
}

}  // namespace kubus::kit
