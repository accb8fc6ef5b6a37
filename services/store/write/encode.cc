// The stages that encode a draft: for the tables, and for the answer.
#include <algorithm>

#include "schemas/bus/envelope_generated.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/auth/node_restriction.h"
#include "services/store/operation/kind_context.h"
#include "services/store/operation/kind_form.h"
#include "services/store/releases/admission.h"
#include "services/store/write/stages.h"

namespace kubus::store {
namespace {

bool gone_now(const schema::KindInfo& kind, const json::object& object) {
  const json::object& meta = object_in(object, "metadata");
  return kinds::has(meta, "deletionTimestamp") &&
         number_in(meta, "deletionGracePeriodSeconds") == 0 && kinds::removable(kind, object);
}

void stamp_revision(Revision revision, Draft* draft) {
  make_object(draft->now.get_object(), "metadata")["resourceVersion"] =
      std::to_string(revision.value());
}

// Returns nothing if the object has no valid scale.
Payload encoded_scale(Draft* draft) {
  stamp_revision(Object::trusted(*draft->kind, Payload(draft->bytes, nullptr)).revision(), draft);
  auto scale = kinds::scale_of(*draft->kind, draft->now.get_object());
  if (!scale) return {};
  auto bytes =
      codec::from_value(draft->kind->body_of("scale"), json::value(*std::move(scale)), nullptr);
  return bytes ? Payload(*std::move(bytes)) : Payload();
}

}  // namespace

void set_revision(const schema::KindInfo& kind, Revision revision, Buffer* bytes) {
  const schema::FieldInfo* meta = kind.layout().find("metadata");
  const schema::FieldInfo* field = meta->type->find("resourceVersion");
  auto* root = flatbuffers::GetMutableRoot<flatbuffers::Table>(bytes->data());
  auto* table = root->GetPointer<flatbuffers::Table*>(meta->voffset);
  table->SetField<uint64_t>(field->voffset, revision.value(), 0);
}

Step encode_object(Scope& s, Draft* draft) {
  // With its old revision, an object that hasn't changed has its old bytes.
  draft->revision = draft->before ? draft->before.revision : s.tx->next_revision();
  stamp_revision(draft->revision, draft);
  if (Step step = form_of(s, *draft->kind).encode(s, draft); !step || !draft->before) return step;
  draft->unchanged = std::ranges::equal(draft->before.bytes.view(), draft->bytes);
  if (draft->unchanged) return {};
  if (gone_now(*draft->kind, draft->now.get_object())) draft->type = ChangeType::kDeleted;
  set_revision(*draft->kind, s.tx->next_revision(), &draft->bytes);
  return {};
}

Step encode_removal(Scope& s, Draft* draft) {
  if (draft->old.is_null()) {  // an Event, which wasn't decoded
    ByteView stored = draft->before.bytes.view();
    draft->bytes.assign(stored.begin(), stored.end());
    set_revision(*draft->kind, s.tx->next_revision(), &draft->bytes);
    return {};
  }
  KindContext context(s, *draft->kind, draft->ns, draft->name);
  kinds::release(context, draft->now.get_object());
  stamp_revision(s.tx->next_revision(), draft);
  // The form of a custom kind could wait for a conversion, which a removal doesn't need.
  return form_of(s, *draft->kind).KindForm::encode(s, draft);
}

Step answer_write(Scope& s, Draft* draft) {
  s.out->revision = draft->revision;
  s.out->created = draft->type == ChangeType::kAdded;
  s.out->gone = draft->type == ChangeType::kDeleted;
  if (!s.op.return_object() || is_hidden_from(s.caller.actor, *draft->kind)) return {};
  if (hides_manifests(*draft->kind, s.op.verb())) return {};
  if (s.subresource == "binding" || s.subresource == "eviction") return {};
  // A dry run shows no revision that doesn't exist.
  if (s.dry_run && draft->before) {
    set_revision(*draft->kind, draft->before.revision, &draft->bytes);
  } else if (s.dry_run) {
    make_object(draft->now.get_object(), "metadata").erase("resourceVersion");
    if (Step step = form_of(s, *draft->kind).encode(s, draft); !step) return step;
  }
  s.out->object =
      s.subresource == "scale" ? encoded_scale(draft) : Payload(std::move(draft->bytes));
  return {};
}

}  // namespace kubus::store
