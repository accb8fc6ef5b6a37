#include "services/rehearsal/fork/snapshot.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/concealed.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/lib/object_meta.h"
#include "schemas/problems/v1/problems_generated.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/inquiry/object_reads.h"
#include "services/store/engine/memory.h"
#include "services/store/kinds/indexed.h"
#include "services/store/state/event_builder.h"
#include "services/store/state/loader.h"

namespace kubus::rehearsal {

struct Snapshot::Contents {
  Revision revision;
  int64_t time_ns = 0;
  schema::Registry kinds{schema::builtin_registry()};
  std::map<uint16_t, std::vector<Object>> objects;  // by the kind's number
  size_t size = 0;
  std::shared_ptr<store::MemoryTables> tables = std::make_shared<store::MemoryTables>();
};

namespace {

namespace json = boost::json;

// The store's loop decrypts and conceals each of these objects, while writers wait.
constexpr uint32_t kConfidentialPage = 4;

Error too_late() {
  return {Code::kTimeout, "the rehearsal ran out of time while it read the cluster's state"};
}

// No decision depends on Events and outputs, and there can be many. The real store has checked the
// caller's credential; a fork would take an impersonated name for one of a revoked certificate.
bool is_copied(const schema::KindInfo& kind) {
  std::string_view resource = kind.builtin_resource();
  bool lists = std::ranges::count(kind.verbs, "list") > 0;
  return kind.stored && !kind.transient && lists && resource != "events" &&
         resource != "lastoutputs" && resource != "stagedmanifests" && resource != "revocations" &&
         kind.group != "metrics.k8s.io";
}

// Without the certificate, the diagnosis would end such a Problem.
bool is_about_concealed_certificate(const Object& object) {
  std::string_view resource = object.kind().builtin_resource();
  if (resource != "problems" && resource != "clusterproblems") return false;
  const auto* spec = diagnosis::spec_of(object);
  if (spec == nullptr || spec->subject() == nullptr) return false;
  std::string_view reason = text_of(spec->reason());
  return text_of(spec->subject()->kind()) != "ConfigMap" &&
         (reason == name_of(diagnosis::Reason::kCertificateExpiring) ||
          reason == name_of(diagnosis::Reason::kCertificateExpired));
}

// An export has only the metadata of a Secret, whose managed fields name the keys.
void recover_keys(json::object& secret) {
  json::object data;
  for (const json::value& entry : array_in(object_in(secret, "metadata"), "managedFields")) {
    for (const char* field : {"f:data", "f:stringData"}) {
      for (const auto& member : object_in(object_in(entry, "fieldsV1"), field)) {
        if (member.key().starts_with("f:")) data[member.key().substr(2)] = "";
      }
    }
  }
  secret["type"] = data.contains(".dockerconfigjson") ? "kubernetes.io/dockerconfigjson"
                   : data.contains("tls.key")         ? "kubernetes.io/tls"
                                                      : "Opaque";
  secret["data"] = std::move(data);
}

Result<Object> concealed(const Object& object) {
  json::value value = codec::to_value(object.kind(), object.bytes());
  json::object& fields = value.get_object();
  if (object.kind().builtin_resource() == "secrets" && !fields.contains("type"))
    recover_keys(fields);
  conceal_values(&fields);
  auto bytes = codec::from_value(object.kind(), value, nullptr);
  if (!bytes) return bytes.error();
  return Object::trusted(object.kind(), Payload(*std::move(bytes)));
}

// Lists kinds at one revision: that of its first page.
class Lister {
 public:
  Lister(inquiry::Source& source, const Limits& limits) : source_(source), limits_(limits) {}

  Revision revision() const { return revision_; }

  Status list(const schema::KindInfo& kind, std::vector<Object>* out) {
    Revision exact = revision_;
    std::string token;
    do {
      if (limits_.expired && limits_.expired()) return too_late();
      wire::RequestT request = kit::request_for(wire::Verb::List, {&kind, "", ""});
      wire::OperationT& op = *request.operations[0];
      op.continue_token = token;
      if (kind.confidential) op.limit = kConfidentialPage;
      op.revision = exact.value();
      if (exact) op.match = wire::ListMatch::Exact;
      auto answer = source_.call(std::move(request));
      if (!answer) return answer.error();
      if (!revision_) revision_ = Revision(answer->outcome().revision());
      if (Status s = take_page(kind, *answer, out); !s) return s;
      token = string_of(answer->outcome().continue_token());
    } while (!token.empty());
    return {};
  }

 private:
  Status take_page(const schema::KindInfo& kind, const kit::Answer& answer,
                   std::vector<Object>* out) {
    bytes_ += answer.payload().size();
    if (bytes_ > limits_.snapshot_bytes) {
      return Error(Code::kTooLarge,
                   fmt::format("the cluster is too large to rehearse: its objects exceed {} MiB",
                               limits_.snapshot_bytes >> 20));
    }
    for (const wire::Bytes* item : Elements(answer.outcome().items())) {
      auto object = inquiry::object_in(answer, kind, item->bytes());
      if (object && kind.confidential) object = concealed(*object);
      if (!object) return object.error();
      if (!is_about_concealed_certificate(*object)) out->push_back(*std::move(object));
    }
    return {};
  }

  inquiry::Source& source_;
  const Limits& limits_;
  Revision revision_;
  uint64_t bytes_ = 0;
};

// The index of references is left empty: only real kubelets need it, for their notices.
store::Indexed owners_of(const schema::KindInfo& kind, ByteView bytes) {
  store::Indexed out;
  Object object = Object::trusted(kind, Payload(bytes, nullptr));
  for (const auto* owner : Elements(object.meta().owner_references()))
    out.owners.push_back(string_of(owner->uid()));
  return out;
}

std::string lane_node(const Object& object) {
  std::string_view resource = object.kind().builtin_resource();
  if (resource == "pods") return object.field("spec.nodeName").value_or("");
  if (resource == "nodes") return std::string(object.name());
  if (resource != "persistentvolumes") return "";
  json::value value = codec::to_value(object.kind(), object.bytes());
  return std::string(store::kinds::node_of(object.kind(), object.name(), value.get_object()));
}

// Adds the object as the last version below the horizon of a compacted history.
Status load_object(const Object& object, int64_t time_ns, flatbuffers::FlatBufferBuilder* builder,
                   store::Loader* loader) {
  const schema::KindInfo& kind = object.kind();
  uint64_t revision = object.revision().value();
  std::string node = lane_node(object);
  store::Change change{.type = store::ChangeType::kAdded,
                       .kind = &kind,
                       .ns = object.ns(),
                       .name = object.name(),
                       .uid = object.uid(),
                       .object = object.bytes(),
                       .metadata = kind.confidential ? object.bytes() : ByteView(),
                       .node = node};
  ByteView event = store::build_event(builder, change, {.actor = "restore"}, {revision, time_ns});
  archive::RecordHeader header{.kind = kind.number, .oid = revision};
  if (kind.confidential) header.flags = archive::RecordHeader::kSecret;
  auto bytes = std::make_shared<std::string>(archive::encode_record(header, event, {}));
  Payload block(as_bytes(*bytes), bytes);
  archive::Record record = *archive::decode_record(block.view());
  store::EventFacts facts =
      store::facts_of(*flatbuffers::GetRoot<wire::Event>(record.event.data()));
  return loader->add({revision, block.view(), record, facts, change.metadata}, block);
}

Status load_tables(const Snapshot& snapshot, std::vector<const Object*> objects,
                   const Limits& limits, store::Engine& engine) {
  std::ranges::sort(objects, {}, [](const Object* object) { return object->revision(); });
  store::Loader loader(engine, snapshot.kinds(), "rehearsal",
                       {snapshot.revision().value(), snapshot.time_ns()}, owners_of);
  flatbuffers::FlatBufferBuilder builder;
  for (const Object* object : objects) {
    if (limits.expired && limits.expired()) return too_late();
    if (Status s = load_object(*object, snapshot.time_ns(), &builder, &loader); !s) return s;
  }
  return loader.finish({});
}

}  // namespace

Result<std::shared_ptr<const Snapshot>> Snapshot::read(inquiry::Source& source,
                                                       const Limits& limits) {
  std::shared_ptr<Snapshot> out(new Snapshot(std::make_unique<Contents>()));
  Contents& c = *out->contents_;
  c.time_ns = source.now_ns();
  Lister lister(source, limits);
  // Pods come first: workers of the store read the present, and its loop reads other revisions.
  for (const schema::KindInfo* kind : {&schema::builtin_kind("", "pods"), &custom_kinds()}) {
    if (Status s = lister.list(*kind, &c.objects[kind->number]); !s) return s.error();
  }
  c.revision = lister.revision();
  for (const Object& custom_kind : c.objects[custom_kinds().number]) {
    if (Status s = learn_kind(c.kinds, custom_kind); !s) return s.error();
  }
  for (const schema::KindInfo* kind : c.kinds.kinds()) {
    if (!is_copied(*kind) || c.objects.contains(kind->number)) continue;
    // During an upgrade the store may not know the kind yet.
    Status listed = lister.list(*kind, &c.objects[kind->number]);
    if (!listed && listed.error().code != Code::kNotFound) return listed.error();
  }
  std::vector<const Object*> all;
  for (const auto& [number, objects] : c.objects) {
    for (const Object& object : objects) all.push_back(&object);
  }
  c.size = all.size();
  if (Status s = load_tables(*out, std::move(all), limits, *store::open_memory(c.tables)); !s)
    return s.error();
  return std::shared_ptr<const Snapshot>(std::move(out));
}

Snapshot::Snapshot(std::unique_ptr<Contents> contents) : contents_(std::move(contents)) {}
Snapshot::~Snapshot() = default;

Revision Snapshot::revision() const {
  return contents_->revision;
}

int64_t Snapshot::time_ns() const {
  return contents_->time_ns;
}

size_t Snapshot::size() const {
  return contents_->size;
}

const schema::Registry& Snapshot::kinds() const {
  return contents_->kinds;
}

const std::vector<Object>& Snapshot::objects(const schema::KindInfo& kind) const {
  static const std::vector<Object> kNone;
  auto found = contents_->objects.find(kind.number);
  return found == contents_->objects.end() ? kNone : found->second;
}

Object Snapshot::find(const ObjectKey& key) const {
  using Name = std::pair<std::string_view, std::string_view>;
  auto name_of = [](const Object& object) { return Name(object.ns(), object.name()); };
  const std::vector<Object>& all = objects(*key.kind);
  auto at = std::ranges::lower_bound(all, Name(key.ns, key.name), {}, name_of);
  return at != all.end() && name_of(*at) == Name(key.ns, key.name) ? *at : Object();
}

std::shared_ptr<store::MemoryTables> Snapshot::copy_of_tables() const {
  auto out = std::make_shared<store::MemoryTables>();
  out->set_roots(contents_->tables->roots());
  return out;
}

}  // namespace kubus::rehearsal
