#include "services/controllers/controller.h"

#include <flatbuffers/flatbuffers.h>

#include <algorithm>
#include <array>

#include "bus/kit/kind_follower.h"
#include "bus/kit/projection.h"
#include "bus/kit/reconciler.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/lib/schema/late_kinds.h"
#include "schemas/lib/token/account.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/storage/volume_snapshots.h"
#include "services/history/diagnosis/diagnose.h"

namespace kubus::controllers {
namespace {

Object whole_copy(const Object& object) {
  return Object::trusted(object.kind(), Payload::copy_of(object.bytes()));
}

// Of other kinds, the diagnosis reads the time of the last write in managedFields.
std::function<Object(const Object&)> copier_of(const schema::KindInfo& kind) {
  constexpr std::array<std::string_view, 4> kNumerous = {"pods", "replicasets", "nodes",
                                                         "endpoints"};
  if (!is_among(kNumerous, kind.builtin_resource())) return whole_copy;
  return kit::Projection::without(kind, {"metadata.managedFields"});
}

}  // namespace

Informers::Informers(bus::Ports ports, kit::Client& client) : ports_(ports), client_(client) {}
Informers::~Informers() = default;

Informers::Entry& Informers::entry_of(const schema::KindInfo& kind) {
  Entry& entry = all_[kind.qualified_resource()];
  if (entry.informer) return entry;
  auto trim = [&entry, copy = copier_of(kind)](const Object& object) {
    return entry.whole ? copy(object) : of_metadata(object);
  };
  entry.informer = std::make_unique<kit::Informer>(
      ports_, client_, kit::InformerOptions{.kind = &kind, .trim = trim});
  return entry;
}

kit::Informer& Informers::of(std::string_view group, std::string_view resource) {
  const schema::KindInfo& kind = schema::builtin_kind(group, resource);
  KUBUS_CHECK(!kind.confidential);  // their events carry metadata only
  Entry& entry = entry_of(kind);
  entry.whole = true;
  return *entry.informer;
}

kit::Informer& Informers::metadata(std::string_view group, std::string_view resource) {
  return *entry_of(schema::builtin_kind(group, resource)).informer;
}

std::vector<kit::Informer*> Informers::all_kinds() {
  std::vector<kit::Informer*> out;
  std::vector<const schema::KindInfo*> kinds = ports_.kinds.kinds();
  std::ranges::copy(ports_.kinds.removed(), std::back_inserter(kinds));
  for (const schema::KindInfo* kind : kinds) {
    if (kind->stored) kind = &schema::as_builtin(*kind);
    bool events = kind->builtin_resource() == "events";
    bool builtin = kind->number < schema::kFirstCustomNumber && *kind != custom_kinds();
    if (kind->stored && builtin && !events) out.push_back(entry_of(*kind).informer.get());
  }
  return out;
}

void Informers::start() {
  for (auto& [name, entry] : all_) entry.informer->start();
}

kit::KindFollower& Informers::kinds() {
  if (kinds_) return *kinds_;
  kinds_ = std::make_unique<kit::KindFollower>(ports_, client_);
  kinds_->on_change([this](uint16_t number) { on_kind(number); });
  return *kinds_;
}

void Informers::follow_custom(kit::Reconciler& reconciler, kit::Informer::OnChange handler) {
  reconciler.follow(kinds().informer());
  followers_.push_back({&reconciler, std::move(handler)});
}

void Informers::on_kind(uint16_t number) {
  if (number < schema::kFirstCustomNumber) return;  // taken over: it keeps its informer
  const schema::KindInfo& kind = *ports_.kinds.by_number(number);
  if (schema::has_older_definition(kind)) return;  // the built-in kind's informer reads it
  bool served = ports_.kinds.by_resource(kind.group, kind.resource) == &kind;
  if (auto at = custom_.find(number); at != custom_.end()) {
    const schema::KindInfo& before = *at->second->options().kind;
    if (served && before.custom->definition_uid == kind.custom->definition_uid) return;
    std::unique_ptr<kit::Informer> ended = std::move(at->second);
    custom_.erase(at);
    for (const Follower& follower : followers_) {
      for (const auto& [name, object] : ended->all()) follower.handler({object, Object()});
      follower.reconciler->forget(*ended);
    }
  }
  if (!served) return;
  auto trim = [](const Object& object) {
    if (object.kind().group == snapshots::kApiGroup) return whole_copy(object);
    return diagnosis::may_have_finding(object) ? whole_copy(object) : of_metadata(object);
  };
  auto& informer = custom_[number] = std::make_unique<kit::Informer>(
      ports_, client_, kit::InformerOptions{.kind = &kind, .trim = trim});
  for (const Follower& follower : followers_) {
    informer->on_change(follower.handler);
    follower.reconciler->follow(*informer);
  }
  informer->start();
}

ObjectIndex& Informers::index(std::string_view group, std::string_view resource) {
  const schema::KindInfo& kind = schema::builtin_kind(group, resource);
  return indexes_.try_emplace(kind.qualified_resource(), of(group, resource)).first->second;
}

Object of_metadata(const Object& object) {
  constexpr flatbuffers::voffset_t kMetadata = 4;  // the first field of every stored kind
  const meta::v1::ObjectMeta& from = object.meta();
  flatbuffers::FlatBufferBuilder fbb(256);
  auto text = [&](const flatbuffers::String* s) {
    return s ? fbb.CreateString(s->c_str(), s->size()) : flatbuffers::Offset<flatbuffers::String>();
  };
  std::vector<flatbuffers::Offset<meta::v1::OwnerReference>> owners;
  for (size_t i = 0; from.owner_references() && i < from.owner_references()->size(); ++i) {
    const auto* o = from.owner_references()->Get(static_cast<flatbuffers::uoffset_t>(i));
    owners.push_back(meta::v1::CreateOwnerReference(fbb, text(o->api_version()), text(o->kind()),
                                                    text(o->name()), text(o->uid()),
                                                    o->controller(), o->block_owner_deletion()));
  }
  std::vector<flatbuffers::Offset<flatbuffers::String>> finalizers;
  for (size_t i = 0; from.finalizers() && i < from.finalizers()->size(); ++i)
    finalizers.push_back(text(from.finalizers()->Get(static_cast<flatbuffers::uoffset_t>(i))));
  // The controller of token Secrets needs these. They are sorted.
  std::vector<flatbuffers::Offset<meta::v1::StringEntry>> annotations;
  for (std::string_view key : {token::kAccountName, token::kFormerFilledFor, token::kFilledFor}) {
    if (auto value = object.annotation(key))
      annotations.push_back(
          meta::v1::CreateStringEntry(fbb, fbb.CreateString(key), fbb.CreateString(*value)));
  }
  auto name = text(from.name()), ns = text(from.namespace_()), uid = text(from.uid());
  auto owner_list = owners.empty() ? 0 : fbb.CreateVector(owners);
  auto finalizer_list = finalizers.empty() ? 0 : fbb.CreateVector(finalizers);
  auto annotation_list = annotations.empty() ? 0 : fbb.CreateVector(annotations);
  meta::v1::ObjectMetaBuilder meta(fbb);
  meta.add_annotations(annotation_list);
  meta.add_name(name);
  meta.add_namespace_(ns);
  meta.add_uid(uid);
  if (from.resource_version()) meta.add_resource_version(*from.resource_version());
  if (from.deletion_timestamp()) meta.add_deletion_timestamp(*from.deletion_timestamp());
  meta.add_owner_references(owner_list);
  meta.add_finalizers(finalizer_list);
  auto done = meta.Finish();
  auto start = fbb.StartTable();
  fbb.AddOffset(kMetadata, done);
  fbb.Finish(flatbuffers::Offset<flatbuffers::Table>(fbb.EndTable(start)));
  return Object::trusted(object.kind(), Payload::copy_of({fbb.GetBufferPointer(), fbb.GetSize()}));
}

std::string key_of(const Object& object) {
  std::string_view ns = object.ns(), name = object.name();
  std::string out;
  out.reserve(ns.size() + 1 + name.size());
  return std::move(out.append(ns).append("/").append(name));
}

Object find(const kit::Informer& informer, std::string_view key) {
  size_t slash = key.find('/');
  return informer.find(key.substr(0, slash), key.substr(slash + 1));
}

Revision revision_of(const kit::Informer::Change& change) {
  return change.event ? change.event->revision() : Revision();
}

Revision revision_to_observe(const kit::Informer::Change& change) {
  // Jobs have no observedGeneration.
  if (change.event || change.now.kind().builtin_resource() == "jobs") return revision_of(change);
  auto observed =
      leading_integer<int64_t>(change.now.field("status.observedGeneration").value_or(""));
  return observed < change.now.generation() ? change.now.revision() : Revision();
}

}  // namespace kubus::controllers
